/** Routes for aggregates: statistics of one number of each member that takes part. */

import { described, integer, number, whole } from "@hearsay/agent/http/base/describe";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import { emptyRoute, jsonRoute, type Route } from "@hearsay/agent/http/base/route";
import * as v from "valibot";
import { AgentAggregates, type AggregateView } from "./agent-aggregates.ts";

/** Null: unknown. JSON has no NaN. */
const quantile = v.nullable(v.number());

export const aggregateSchema = v.object({
  name: v.string(),
  value: number("The value of this agent."),
  reading: v.optional(
    described(
      "The present estimate. Missing before the first result.",
      v.object({
        age: number("Time since the members took the values of this estimate: ms."),
        epoch: whole,
        count: number("Number of members that had a value."),
        ...{ sum: v.number(), mean: v.number(), min: v.number(), max: v.number() },
        variance: number("Population variance of the values."),
        quantiles: v.object({
          ...{
            p01: quantile,
            p05: quantile,
            p25: quantile,
            p50: quantile,
            p75: quantile,
            p95: quantile,
            p99: quantile,
          },
        }),
        meanError: number("Estimated relative error of `mean`."),
        countError: number("Estimated relative error of `count` and `sum`."),
        quantileError: number("Estimated relative error of a quantile."),
      }),
    ),
  ),
});

function aggregateJson({ name, value, reading }: AggregateView): v.InferInput<typeof aggregateSchema> {
  return { name, value, ...(reading && { reading: { ...reading, quantiles: { ...reading.quantiles } } }) };
}

const unknownAggregate = (name: string) =>
  new HttpProblem(404, "UNKNOWN_AGGREGATE", `this agent has no value in an aggregate called "${name}"`);

export const AGGREGATE_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/aggregates",
    summary: "The aggregates in which this agent has a value.",
    answer: v.object({ aggregates: v.array(aggregateSchema) }),
    run: ({ host }) => ({ aggregates: host.service(AgentAggregates).list().map(aggregateJson) }),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/aggregates/{name}",
    summary: "One aggregate.",
    answer: aggregateSchema,
    run({ host, params: { name = "" } }) {
      const view = host.service(AgentAggregates).get(name);
      if (view === undefined) throw unknownAggregate(name);
      return aggregateJson(view);
    },
  }),
  emptyRoute({
    method: "PUT",
    path: "/v1/aggregates/{name}",
    summary: "Sets this agent's value in an aggregate.",
    body: v.strictObject({
      value: v.number(),
      roundMs: v.optional(number("Time between two exchanges with other members. The same on all members.")),
      epochRounds: v.optional(integer("Rounds until all members start again with their present values.")),
    }),
    run({ host, params: { name = "" }, body: { value, roundMs, epochRounds } }) {
      host.service(AgentAggregates).set(name, value, {
        ...(roundMs === undefined ? {} : { roundMs }),
        ...(epochRounds === undefined ? {} : { epochRounds }),
      });
    },
  }),
  emptyRoute({
    method: "DELETE",
    path: "/v1/aggregates/{name}",
    summary: "Removes this agent's value from an aggregate.",
    run({ host, params: { name = "" } }) {
      if (!host.service(AgentAggregates).unset(name)) throw unknownAggregate(name);
    },
  }),
];
