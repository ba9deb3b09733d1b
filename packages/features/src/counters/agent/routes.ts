/** Routes for counters. */

import { described, text } from "@hearsay/agent/http/base/describe";
import { scopeParameter } from "@hearsay/agent/http/base/parameters";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import { emptyRoute, jsonRoute, type Route } from "@hearsay/agent/http/base/route";
import { type Counter, NodeError } from "@hearsay/node";
import * as v from "valibot";

export const counterSchema = v.object({
  name: v.string(),
  value: text("Sum of all additions that have arrived here. Decimal text, because it can exceed 2^53."),
  own: text("Sum of the additions of this agent."),
});

const query = v.object({ scope: scopeParameter });

function counterJson(counter: Counter): v.InferOutput<typeof counterSchema> {
  return { name: counter.name, value: String(counter.value()), own: String(counter.contribution()) };
}

export const COUNTER_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/counters",
    summary: "All counters.",
    query,
    answer: v.object({ counters: v.array(counterSchema) }),
    run: ({ host: { node }, query: scope }) => ({
      counters: node.counters(scope).map((name) => counterJson(node.counter(name, scope))),
    }),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/counters/{name}",
    summary: "One counter. A counter that does not exist is 0.",
    query,
    answer: counterSchema,
    run: ({ host: { node }, params: { name = "" }, query: scope }) => counterJson(node.counter(name, scope)),
  }),
  jsonRoute({
    method: "POST",
    path: "/v1/counters/{name}",
    summary: "Adds to a counter.",
    query,
    body: v.optional(
      v.strictObject({
        amount: v.optional(described("A whole number, which may be negative.", v.pipe(v.number(), v.safeInteger())), 1),
        ttlMs: v.optional(
          described(
            "Time until the counter ends on all members, if this addition creates it.",
            v.pipe(v.number(), v.integer(), v.minValue(1)),
          ),
        ),
      }),
      {},
    ),
    answer: v.object({
      ...counterSchema.entries,
      unsaved: v.optional(
        text(
          "Why the addition is not in the agent's state file, such as a full disk. It counts all the same: do not repeat it.",
        ),
      ),
    }),
    async run({ host: { node }, params: { name = "" }, query: scope, body: { amount, ttlMs }, signal }) {
      const counter = node.counter(name, scope);
      try {
        await counter.add(amount, { signal, ...(ttlMs === undefined ? {} : { ttl: ttlMs }) });
      } catch (error) {
        // An error status would make clients repeat the addition.
        if (!(error instanceof NodeError && error.code === "STATE_FILE")) throw error;
        return { ...counterJson(counter), unsaved: error.message };
      }
      return counterJson(counter);
    },
  }),
  emptyRoute({
    method: "DELETE",
    path: "/v1/counters/{name}",
    summary: "Deletes a counter on all members.",
    query,
    async run({ host: { node }, params: { name = "" }, query: scope, signal }) {
      if (!(await node.counter(name, scope).delete({ signal }))) {
        throw new HttpProblem(404, "UNKNOWN_COUNTER", `no counter is called "${name}"`);
      }
    },
  }),
];
