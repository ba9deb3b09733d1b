/** Requests: a request gets its reply and has run once, or is refused by an absent member and has not run. */
import type { NodeError } from "hearsay";
import { type Feature, patiently } from "../feature.ts";
import { zoneMembers } from "../versions.ts";

/** The errors of a request to a member that is being replaced. */
const ABSENT = ["UNKNOWN_MEMBER", "MEMBER_GONE", "UNREACHABLE", "NO_HANDLER"];

export const requests: Feature = {
  name: "requests",
  start(node, { name, record }) {
    node.handle<string>("echo", (id, { headers }) => {
      record("got", { id });
      return `${id} ${headers?.note}`;
    });
    const peers = zoneMembers(name).filter((member) => member !== name);
    return {
      async step(id, count) {
        const peer = peers[count % peers.length]!;
        record("sent", { id });
        try {
          const reply = await node.request(peer, "echo", id, { ...patiently, headers: { note: "seen" } });
          if (reply !== `${id} seen`) throw new Error(`${peer} has replied ${reply} to ${id}`);
          record("done", { id });
        } catch (error) {
          if (!ABSENT.includes((error as NodeError).code)) throw error;
          record("refused", { id });
        }
      },
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses(history) {
    const handled = history.all("got").map(({ id }) => id);
    const wrongRuns = (is: "done" | "refused", expected: number) =>
      history.all(is).flatMap(({ id }) => {
        const runs = handled.filter((one) => one === id).length;
        return runs === expected ? [] : `${id} is ${is}, and has run ${runs} times`;
      });
    return [...wrongRuns("done", 1), ...wrongRuns("refused", 0)];
  },
};
