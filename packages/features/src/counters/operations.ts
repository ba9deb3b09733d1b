/** The operations of counters. */

import { setImmediate as nextTurn } from "node:timers/promises";
import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import type { NodeError } from "@hearsay/node/api/errors";
import { FETCH_LIMIT_MS, firstFetch } from "../state/fetch-wait.ts";
import { scope, stateErrors, ttlOption } from "../state/operations.ts";
import type { Counter, CounterApi } from "./node/counter-api.ts";

/** Longest time of work before other tasks get a turn: ms. */
const SLICE_MS = 2;

const counterFields = {
  name: s.text("The counter's name."),
  value: s.decimal("Sum of all additions that have arrived here. Decimal text, because it can exceed 2^53."),
  own: s.decimal("Sum of the additions of this agent."),
};
const counter = { ...s.struct(counterFields), name: "Counter" };
export type CounterRecord = s.ReadOf<typeof counter>;

const recordOf = (of: Counter): CounterRecord => ({ name: of.name, value: of.value(), own: of.contribution() });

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
      rpc: { command: "counter-add", field: "Counter", refuse: ({ unsaved }) => unsaved },
      http: { route: "POST /v1/counters/{name}", summary: "Adds to a counter." },
      async run({ node, signal }: Context<CounterApi>, { name, amount, scope, ...input }) {
        if (!Number.isSafeInteger(amount)) {
          throw new Refusal(400, "BAD_REQUEST", "The amount must be an integer from -(2^53 - 1) to 2^53 - 1");
        }
        const added = node.counter(name, { scope });
        try {
          await added.add(amount, { signal, ...ttlOption(input) });
          return recordOf(added);
        } catch (error) {
          if ((error as NodeError).code !== "STATE_FILE") throw error;
          return { ...recordOf(added), unsaved: (error as NodeError).message };
        }
      },
    }),
    delete: operation({
      input: { name: s.text(), scope },
      rpc: { command: "counter-delete", limitMs: FETCH_LIMIT_MS },
      http: { route: "DELETE /v1/counters/{name}", summary: "Deletes a counter on all members." },
      async run({ node, signal }: Context<CounterApi>, { name, scope }) {
        await firstFetch({ node, signal }, { kind: "counters", scope });
        if (await node.counter(name, { scope }).delete({ signal })) return;
        throw new Refusal(404, "UNKNOWN_COUNTER", `counter "${name}" does not exist`, "No such counter");
      },
    }),
  },
} satisfies OperationTable;
