/** `hearsay aggregate set`, `unset`, `get` and `list`. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, table } from "@hearsay/agent/cli/output";
import { scopeOf } from "@hearsay/agent/cli/scope";
import { type Call, CommandError, type Flags, UsageError } from "@hearsay/agent/cli/spec";
import { named } from "@hearsay/agent/cli/value-text";
import { formatDuration, parseDuration } from "@hearsay/agent/duration";
import type { AggregateReading } from "../node/aggregate-api.ts";
import { AGGREGATE_OPERATIONS, type AggregateRecord, NO_RESULT, NO_SUCH_AGGREGATE } from "../operations.ts";

const NO_AGGREGATES = "does not support aggregates";
/** The list states an error above this share. */
const SHOWN_ERROR = 0.01;

export async function set(call: Call): Promise<number> {
  const [name, text] = call.args as [string, string];
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (!Number.isFinite(value)) throw new UsageError(`VALUE must be a number, received "${text}"`);
  const request = { name, value, ...readRound(call.flags), ...readEpoch(call.flags) };
  const failing = `Error setting aggregate ${named(name)}`;
  await withHearsayAgent(call, failing, NO_AGGREGATES, (client) => client.of(AGGREGATE_OPERATIONS).set(request));
  return 0;
}

export async function unset(call: Call): Promise<number> {
  const name = call.args[0]!;
  await explained(call, name, UNSET_HINTS, (client) => client.of(AGGREGATE_OPERATIONS).unset({ name }));
  return 0;
}

export async function get(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const name = call.args[0]!;
  const scope = scopeOf(call.flags.text("scope"));
  const view = await explained(call, name, GET_HINTS, (client) => client.of(AGGREGATE_OPERATIONS).get({ name, scope }));
  call.io.out(format === "json" ? json(jsonView(view)) : readingText(view.reading!));
  return 0;
}

export async function list(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const { aggregates: views } = await withHearsayAgent(call, "Error listing aggregates", NO_AGGREGATES, (client) =>
    client.of(AGGREGATE_OPERATIONS).list(),
  );
  call.io.out(format === "json" ? json({ aggregates: views.map(jsonView) }) : table(views.map(row)));
  return 0;
}

/** The agent's error messages are short and must not change. This adds advice to them. */
async function explained<T>(
  call: Call,
  name: string,
  hints: Hints,
  ask: Parameters<typeof withHearsayAgent<T>>[3],
): Promise<T> {
  const failing = `Error accessing aggregate ${named(name)}`;
  return withHearsayAgent(call, failing, NO_AGGREGATES, async (client) => {
    try {
      return await ask(client);
    } catch (error) {
      const { message } = error as Error;
      const hint = hints[message];
      if (hint === undefined) throw error;
      throw new CommandError(`${failing}: ${message}; ${hint}`);
    }
  });
}

type Hints = Readonly<Record<string, string>>;

const UNSET_HINTS: Hints = { [NO_SUCH_AGGREGATE]: "this agent has no value in it" };
const GET_HINTS: Hints = {
  [NO_SUCH_AGGREGATE]:
    "this agent has heard of no value in it; check the name and -scope, or try again in a few seconds",
  [NO_RESULT]: "an estimate needs several rounds; try again later",
};

// ---- flags

function readRound(flags: Flags): { readonly roundMs?: number } {
  const text = flags.text("round");
  if (text === undefined) return {};
  const ms = parseDuration(text);
  if (ms === undefined) throw new UsageError(`-round must be a duration such as 200ms, 1s or 1m, received "${text}"`);
  if (ms < 1) throw new UsageError(`-round must be at least 1ms, received "${text}"`);
  return { roundMs: Math.round(ms) };
}

function readEpoch(flags: Flags): { readonly epochRounds?: number } {
  const text = flags.text("epoch");
  if (text === undefined) return {};
  if (!/^\d{1,9}$/.test(text) || Number(text) < 1)
    throw new UsageError(`-epoch must be a positive integer, received "${text}"`);
  return { epochRounds: Number(text) };
}

// ---- output

/** One line per figure, with its possible error. */
function readingText(reading: AggregateReading): string {
  const { sum, mean, min, max, variance, quantiles, age, epoch } = reading;
  const { meanError, countError, quantileError } = reading;
  const rows = [
    ["count", members(reading), off(countError)],
    ["sum", short(sum), off(countError)],
    ["mean", short(mean), off(meanError)],
    ["min", short(min), ""],
    ["max", short(max), ""],
    ["stddev", short(Math.sqrt(Math.max(variance, 0))), ""],
    ...Object.entries(quantiles)
      .filter(([, value]) => !Number.isNaN(value))
      .map(([name, value]) => [name, short(value), off(quantileError)]),
    ["age", formatDuration(Math.round(age / 100) * 100), epoch > 0 ? `epoch ${epoch}` : ""],
  ];
  return table(rows)
    .split("\n")
    .map((line) => line.trimEnd())
    .join("\n");
}

function row({ name, value, reading }: AggregateRecord): string[] {
  const own = `own ${short(value!)}`;
  if (reading === undefined) return [name, own, "no result yet"];
  const error = Math.max(reading.meanError, reading.countError);
  return [
    name,
    own,
    `mean ${short(reading.mean)} of ${members(reading)}${error > SHOWN_ERROR ? ` ${off(error)}` : ""}`,
  ];
}

/** A whole number of members, unless the estimate is further from one than its error allows. */
function members({ count, countError }: AggregateReading): string {
  const whole = Math.round(count);
  return Math.abs(count - whole) <= 2 * countError * count ? String(whole) : short(count);
}

/** Six significant digits: more would exceed the accuracy. */
const short = (value: number): string => String(Number(value.toPrecision(6)));

const off = (share: number): string => (share > 0 ? `± ${Number((share * 100).toPrecision(2))} %` : "");

function jsonView({ name, value: own, reading }: AggregateRecord): unknown {
  const value = own ?? null;
  if (reading === undefined) return { name, value, reading: null };
  const { quantiles, ...figures } = reading;
  return { name, value, reading: { ...figures, quantiles, stddev: Math.sqrt(Math.max(reading.variance, 0)) } };
}
