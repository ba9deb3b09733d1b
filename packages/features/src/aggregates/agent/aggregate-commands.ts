/** `aggregate-set`, `-unset`, `-get` and `-list`: aggregates over one value of each member. Serf has no such commands. */

import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { STATE_ERRORS, serfText } from "@hearsay/agent/rpc/errors";
import { STATE_WORDS } from "../../state/agent/state-commands.ts";
import { AgentAggregates } from "./agent-aggregates.ts";
import { type AggregateRequest, aggregateBody, decodeAggregateRequest } from "./aggregate-messages.ts";

type Run = (session: CommandContext, request: AggregateRequest) => Answer;

export const AGGREGATE_COMMANDS: readonly (readonly [string, Command])[] = [
  ["aggregate-set", command(set)],
  ["aggregate-unset", command(unset)],
  ["aggregate-get", command(get)],
  ["aggregate-list", { ...command(list), hasBody: false }],
];

function command(run: Run): Command {
  return {
    hasBody: true,
    run(session, body) {
      const request = decodeAggregateRequest(body);
      try {
        return run(session, request);
      } catch (error) {
        return { error: serfText(error, STATE_WORDS) };
      }
    },
  };
}

function set({ host }: CommandContext, { name, value, roundMs, epochRounds }: AggregateRequest): Answer {
  if (!Number.isFinite(value)) return { error: STATE_ERRORS.badNumber };
  host.service(AgentAggregates).set(name, value, {
    ...(roundMs === 0 ? {} : { roundMs }),
    ...(epochRounds === 0 ? {} : { epochRounds }),
  });
  return {};
}

function unset({ host }: CommandContext, { name }: AggregateRequest): Answer {
  return host.service(AgentAggregates).unset(name) ? {} : { error: STATE_ERRORS.noSuchAggregate };
}

function get({ host }: CommandContext, { name }: AggregateRequest): Answer {
  const view = host.service(AgentAggregates).get(name);
  if (view === undefined) return { error: STATE_ERRORS.noSuchAggregate };
  return view.reading === undefined ? { error: STATE_ERRORS.noResult } : { body: { Aggregate: aggregateBody(view) } };
}

function list({ host }: CommandContext): Answer {
  return { body: { Aggregates: host.service(AgentAggregates).list().map(aggregateBody) } };
}
