/** The data of `hearsay status`: the node greets each member that may run, and explains the failures. */

import { answersGreetings, type Welcome } from "@hearsay/agent/health/greeting";
import { formatEndpoint } from "@hearsay/core";
import { isStarting, revisionOf } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import type { ApiHost } from "@hearsay/node/port/feature";
import type { MemberReport } from "../operations.ts";
import type { Greet, History } from "./history.ts";

/** Members that are asked at once. */
const WIDTH = 64;

export async function poolStatus(host: ApiHost, history: History, greet: Greet): Promise<MemberReport[]> {
  const members = host.publicNode.members().filter(({ status }) => status !== "left");
  const answers = new Map<string, Welcome | undefined>();
  const unasked = members.filter((member) => mayRun(member) && answersGreetings(member.reservedTags));
  const askEach = async () => {
    for (let member = unasked.pop(); member; member = unasked.pop()) answers.set(member.name, await greet(member, {}));
  };
  const [earlier] = await Promise.all([history.failures(), ...Array.from({ length: WIDTH }, askEach)]);
  const reports = members.map((asked) => {
    // A silent member may have failed meanwhile.
    const { member = asked, summary } = host.publicNode.why(asked.name) ?? {};
    const answer = answers.get(member.name);
    const isTroubled = member.status === "failed" || member.state === "suspect";
    return {
      ...listed(member),
      ...(isTroubled && summary && { cause: summary }),
      ...(answer && { version: answer.version }),
      health: healthOf(member, answer),
      reasons: answer?.health?.reasons ?? [],
    };
  });
  const failed = earlier.map(({ member, summary }) => ({
    ...listed(member),
    cause: summary,
    health: "not asked" as const,
    reasons: [],
  }));
  return [...reports, ...failed].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A failed member may be unhealthy, and ignore probes on purpose. */
function mayRun({ status, cause, replaced }: Member): boolean {
  return status === "alive" || (status === "failed" && !cause && !replaced);
}

function listed(member: Member) {
  return { name: member.name, address: formatEndpoint(member), status: statusOf(member) };
}

function statusOf({ status, state, stopping, replaced, reservedTags }: Member): MemberReport["status"] {
  if (status === "failed") return replaced ? "replaced" : "failed";
  if (state === "suspect") return "suspect";
  if (status !== "alive" || stopping) return "leaving";
  return isStarting(reservedTags) ? "starting" : "alive";
}

function healthOf(member: Member, answer: Welcome | undefined): MemberReport["health"] {
  if (answer?.health) return answer.health.ready ? "ready" : answer.health.live ? "not ready" : "not live";
  if (answer) return "commands off";
  if (!mayRun(member)) return "not asked";
  if (answersGreetings(member.reservedTags)) return "no answer";
  return revisionOf(member.reservedTags) > 0 ? "older release" : "serf";
}
