/** Bugs to plant into the nodes, each with a history in which `EventChecker` must report it. */
import type { HearsayNode, QueryOptions } from "hearsay";
import type { Step } from "./history.ts";
import { type Case, historyOf, patch, restart, wait } from "./planted.ts";

const eventHistory = (...steps: Step[]) => historyOf(steps, { hasOnlyEvents: true });
const event: Step = { do: "event", on: "n0" };
const isolate: Step = { do: "partition", side: ["n0"] };

function keepsEventsLocal(node: HearsayNode): void {
  const fields = { payload: new Uint8Array(0), lTime: 1, coalesce: false };
  patch(node, "userEvent", () => async (name: string) => node.emit("user-event", { name, ...fields }));
}

export const eventCases: Case[] = [
  [
    "events: twice",
    (node) => patch(node, "userEvent", (real) => (name: string) => Promise.all([real(name), real(name)])),
    eventHistory(event),
  ],
  ["events: missed in a calm pool", keepsEventsLocal, eventHistory(event)],
  [
    "events: from before the start",
    (node) => void node.join([], { replay: true }),
    eventHistory(event, wait(3000), isolate, ...restart("n1"), ...restart("n2"), wait(15_000)),
  ],
  [
    "queries: late",
    (node) =>
      patch(
        node,
        "query",
        (real) => (name: string, _: undefined, options: QueryOptions) =>
          real(name, "", { ...options, timeout: 60_000 }),
      ),
    eventHistory(isolate, { do: "query", on: "n0", timeoutMs: 1000 }, wait(4000), { do: "heal" }, wait(4000)),
  ],
];
