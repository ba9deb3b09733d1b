/** The operations of aggregates: statistics of one number of each member that takes part. */
import { type OperationTable, operation } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import * as s from "@hearsay/agent/operations/shape";
import { scope, stateErrors } from "@hearsay/features/state/operations";
import { AgentAggregates } from "./agent/agent-aggregates.ts";

/** Errors of the RPC. */
export const NO_SUCH_AGGREGATE = "No such aggregate";
export const NO_RESULT = "No result yet";

/** Null in JSON, which has no NaN: unknown. */
const quantile = (rpcName: string): s.Shape<number> => ({
  ...s.number(),
  type: { kind: "nullable", of: s.number() },
  rpcName,
});

const reading = s.struct(
  {
    age: s.number("Time since the members took the values of this estimate: ms."),
    epoch: s.whole(),
    count: s.number("Number of members that had a value."),
    sum: s.number(),
    mean: s.number(),
    min: s.number(),
    max: s.number(),
    variance: s.number("Population variance of the values."),
    quantiles: s.struct({
      p01: quantile("p01"),
      p05: quantile("p05"),
      p25: quantile("p25"),
      p50: quantile("p50"),
      p75: quantile("p75"),
      p95: quantile("p95"),
      p99: quantile("p99"),
    }),
    meanError: s.number("Estimated relative error of `mean`."),
    countError: s.number("Estimated relative error of `count` and `sum`."),
    quantileError: s.number("Estimated relative error of a quantile."),
  },
  "The present estimate. Missing before the first result.",
);

const aggregate = {
  ...s.struct({
    name: s.text("The aggregate's name."),
    value: s.optional(s.number("The value of this agent. Missing if it only reads the aggregate."), null),
    reading: s.optional(reading, null),
  }),
  name: "Aggregate",
};
export type AggregateRecord = s.ReadOf<typeof aggregate>;

const unknownAggregate = (name: string) =>
  new Refusal(404, "UNKNOWN_AGGREGATE", `this agent has no aggregate named "${name}"`, NO_SUCH_AGGREGATE);

export const AGGREGATE_OPERATIONS = {
  statuses: { TOO_MANY_AGGREGATES: 507 },
  rpcErrors: stateErrors,
  operations: {
    list: operation({
      output: s.struct({ aggregates: s.list(aggregate) }),
      rpc: { command: "aggregate-list" },
      http: { route: "GET /v1/aggregates", summary: "The aggregates in which this agent has a value." },
      run: ({ service }) => ({ aggregates: service(AgentAggregates).list() }),
    }),
    get: operation({
      input: { name: s.text(), scope },
      output: aggregate,
      rpc: { command: "aggregate-get", field: "Aggregate", refuse: ({ reading }) => (reading ? undefined : NO_RESULT) },
      http: { route: "GET /v1/aggregates/{name}", summary: "One aggregate, also if this agent has no value in it." },
      run({ service }, { name, scope }) {
        const view = service(AgentAggregates).get(name, scope);
        if (view === undefined) throw unknownAggregate(name);
        return view;
      },
    }),
    set: operation({
      input: {
        name: s.text(),
        value: s.number(),
        roundMs: s.optional(s.number("Time between two exchanges with other members. The same on all members."), 0),
        epochRounds: s.optional(
          { ...s.number("Rounds until all members start again with their present values."), type: { kind: "whole" } },
          0,
        ),
      },
      rpc: { command: "aggregate-set" },
      http: { route: "PUT /v1/aggregates/{name}", summary: "Sets this agent's value in an aggregate." },
      run({ service }, { name, value, ...params }) {
        if (!Number.isFinite(value)) throw new Refusal(400, "BAD_REQUEST", "The value must be a finite number");
        service(AgentAggregates).set(name, value, params);
      },
    }),
    unset: operation({
      input: { name: s.text() },
      rpc: { command: "aggregate-unset" },
      http: { route: "DELETE /v1/aggregates/{name}", summary: "Removes this agent's value from an aggregate." },
      run({ service }, { name }) {
        if (!service(AgentAggregates).unset(name)) throw unknownAggregate(name);
      },
    }),
  },
} satisfies OperationTable;
