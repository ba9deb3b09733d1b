/** The operations of counters. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import { NodeError } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import { FETCH_LIMIT_MS, firstFetch } from "../state/fetch-wait.ts";
import { scope, stateErrors, ttlOption, type Waiting, waiting, waitOptions } from "../state/operations.ts";
import type { Counter, CounterApi } from "./node/counter-api.ts";

/**
 * Longest time of work before other tasks get a turn: ms. Longer slices delay the program's own work, and shorter ones spend more time on
 * yielding.
 */
const SLICE_MS = 2;

const counterFields = {
  name: s.text("The counter's name."),
  value: s.decimal("Sum of all additions that have arrived here. Decimal text, because it can exceed 2^53."),
  own: s.decimal("Sum of the additions of this agent."),
};
const counter = { ...s.struct(counterFields), name: "Counter" };
export type CounterRecord = s.ReadOf<typeof counter>;

const recordOf = (of: Counter): CounterRecord => ({ name: of.name, value: of.value(), own: of.contribution() });

const removed = s.struct({
  name: counterFields.name,
  value: s.decimal("The total that the deletion has removed. Additions that had not arrived here remain."),
  own: s.decimal("This agent's share of that total."),
  unsaved: s.optional(
    s.text("Why the deletion is not in the agent's state file, such as a full disk. It has taken effect all the same."),
  ),
});

/** Deletes a counter, and returns what the deletion has removed. */
async function take(
  { node, signal }: Context<CounterApi>,
  { name, scope, ...input }: { name: string; scope: Scope } & Waiting,
) {
  await firstFetch({ node, signal }, { kind: "counters", scope });
  const taken = node.counter(name, { scope });
  // No addition can arrive between the reading and the deletion, because both happen in one turn of the event loop.
  const record = recordOf(taken);
  try {
    if (await taken.delete({ signal, ...waitOptions(input) })) return record;
  } catch (error) {
    if (error instanceof NodeError && error.code === "TIMED_OUT")
      throw new NodeError(error.code, `the deletion has removed a total of ${record.value}; ${error.message}`);
    return { ...record, unsaved: whyUnsaved(error) };
  }
  throw new Refusal(404, "UNKNOWN_COUNTER", `counter "${name}" does not exist`, "No such counter");
}

/** The message of an error that only concerns the state file. Throws any other error. */
function whyUnsaved(error: unknown): string {
  if ((error as NodeError).code !== "STATE_FILE") throw error;
  return (error as NodeError).message;
}

export const COUNTER_OPERATIONS = {
  statuses: { COUNTER_OVERFLOW: 409, TOO_MANY_COUNTERS: 507 },
  rpcErrors: stateErrors,
  operations: {
    list: operation({
      input: { scope },
      output: s.struct({ counters: s.list(counter) }),
      rpc: { command: "counter-list", limitMs: FETCH_LIMIT_MS },
      http: { route: "GET /v1/counters", summary: "All counters." },
      // Yields regularly: the value of each counter is a sum over all processes that ever counted.
      async run({ node, signal }: Context<CounterApi>, { scope }) {
        await firstFetch({ node, signal }, { kind: "counters", scope });
        const counters: CounterRecord[] = [];
        let sliceBegan = performance.now();
        for (const name of node.counters({ scope })) {
          counters.push(recordOf(node.counter(name, { scope })));
          if (performance.now() - sliceBegan < SLICE_MS) continue;
          await nextTurn();
          sliceBegan = performance.now();
        }
        return { counters };
      },
    }),
    get: operation({
      input: { name: s.text(), scope },
      output: counter,
      rpc: { command: "counter-get", field: "Counter", limitMs: FETCH_LIMIT_MS },
      http: { route: "GET /v1/counters/{name}", summary: "One counter. A counter that does not exist is 0." },
      async run({ node, signal }: Context<CounterApi>, { name, scope }) {
        await firstFetch({ node, signal }, { kind: "counters", scope });
        return recordOf(node.counter(name, { scope }));
      },
    }),
    add: operation({
      input: {
        name: s.text(),
        amount: s.withDefault(s.signed("A whole number, which may be negative."), 1),
        ttl: {
          ...s.optional(s.positive("Time until the counter ends on all members, if this addition creates it: ms.")),
          only: "http",
        },
        ttlMs: s.optional(s.positive("The same as `ttl`.")),
        scope,
        ...waiting,
      },
      output: s.struct({
        ...counterFields,
        unsaved: s.optional(
          s.text(
            "Why the addition is not in the agent's state file, such as a full disk. It counts all the same: do not repeat it.",
          ),
        ),
      }),
      // An addition that was not saved is an error in the RPC. In HTTP, an error status would make clients repeat it.
      rpc: { command: "counter-add", field: "Counter", limitMs: FETCH_LIMIT_MS, refuse: ({ unsaved }) => unsaved },
      http: { route: "POST /v1/counters/{name}", summary: "Adds to a counter." },
      async run({ node, signal }: Context<CounterApi>, { name, amount, scope, ...input }) {
        if (!Number.isSafeInteger(amount)) {
          throw new Refusal(400, "BAD_REQUEST", "The amount must be an integer from -(2^53 - 1) to 2^53 - 1");
        }
        const added = node.counter(name, { scope });
        try {
          await added.add(amount, { signal, ...ttlOption(input), ...waitOptions(input) });
          return recordOf(added);
        } catch (error) {
          return { ...recordOf(added), unsaved: whyUnsaved(error) };
        }
      },
    }),
    take: operation({
      input: { name: s.text(), scope, ...waiting },
      output: removed,
      // A command of its own: the clients of `counter-delete` expect no body.
      rpc: { command: "counter-take", field: "Counter", limitMs: FETCH_LIMIT_MS },
      http: {
        route: "DELETE /v1/counters/{name}",
        summary: "Deletes a counter on all members, and answers with the total that it has removed.",
      },
      run: take,
    }),
    delete: operation({
      input: { name: s.text(), scope, ...waiting },
      output: removed,
      rpc: {
        command: "counter-delete",
        limitMs: FETCH_LIMIT_MS,
        hasOutput: () => false,
        refuse: ({ unsaved }) => unsaved,
      },
      run: take,
    }),
  },
} satisfies OperationTable;
