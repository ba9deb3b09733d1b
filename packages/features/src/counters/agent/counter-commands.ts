/**
 * `counter-add`, `-get`, `-delete` and `-list`: counters that all members can change. With `-region` or `-all` after the name: those of
 * the agent's region, or of all zones. Serf has no such commands.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { RefusedRequest, STATE_ERRORS, serfText } from "@hearsay/agent/rpc/errors";
import { decodeStruct } from "@hearsay/agent/rpc/messages";
import type { Counter, Scope, ScopeOptions } from "@hearsay/node";
import type { MsgpackInput } from "@hearsay/wire";
import { STATE_WORDS } from "../../state/agent/state-commands.ts";

/** Longest time of work before other tasks get a turn: ms. */
const SLICE_MS = 2;

interface CounterRequest {
  readonly name: string;
  readonly amount: bigint;
  /** 0: unlimited. */
  readonly ttlMs: number;
}

type Run = (session: CommandContext, request: CounterRequest, scope: ScopeOptions) => Answer | Promise<Answer>;

export const COUNTER_COMMANDS: readonly (readonly [string, Command])[] = [
  ...commands("zone", ""),
  ...commands("region", "-region"),
  ...commands("all", "-all"),
];

function commands(scope: Scope, end: string): readonly (readonly [string, Command])[] {
  return [
    [`counter-add${end}`, command(add, scope)],
    [`counter-get${end}`, command(get, scope)],
    [`counter-delete${end}`, command(remove, scope)],
    [`counter-list${end}`, { ...command(list, scope), hasBody: false }],
  ];
}

function command(run: Run, scope: Scope): Command {
  return {
    hasBody: true,
    async run(session, body) {
      const request = decodeCounterRequest(body);
      try {
        return await run(session, request, { scope });
      } catch (error) {
        return { error: serfText(error, scope === "zone" ? STATE_WORDS : {}) };
      }
    },
  };
}

function get({ host: { node } }: CommandContext, { name }: CounterRequest, scope: ScopeOptions): Answer {
  return { body: { Counter: counterBody(node.counter(name, scope)) } };
}

async function add(
  { host: { node }, gone }: CommandContext,
  { name, amount, ttlMs }: CounterRequest,
  scope: ScopeOptions,
): Promise<Answer> {
  if (!Number.isSafeInteger(Number(amount))) return { error: STATE_ERRORS.badAmount };
  const counter = node.counter(name, scope);
  await counter.add(Number(amount), { signal: gone, ...(ttlMs > 0 ? { ttl: ttlMs } : {}) });
  return { body: { Counter: counterBody(counter) } };
}

async function remove(
  { host: { node }, gone }: CommandContext,
  { name }: CounterRequest,
  scope: ScopeOptions,
): Promise<Answer> {
  return (await node.counter(name, scope).delete({ signal: gone })) ? {} : { error: STATE_ERRORS.noSuchCounter };
}

/** Yields regularly: the value of each counter is a sum over all processes that ever counted. */
async function list({ host: { node } }: CommandContext, _: CounterRequest, scope: ScopeOptions): Promise<Answer> {
  const counters: MsgpackInput[] = [];
  let sliceBegan = performance.now();
  for (const name of node.counters(scope)) {
    counters.push(counterBody(node.counter(name, scope)));
    if (performance.now() - sliceBegan < SLICE_MS) continue;
    await nextTurn();
    sliceBegan = performance.now();
  }
  return { body: { Counters: counters } };
}

// ---- encoding

/** Values are decimal text, since a sum may exceed 64 bits. */
function counterBody(counter: Counter): MsgpackInput {
  return { Name: counter.name, Value: String(counter.value()), Own: String(counter.contribution()) };
}

/** Accepts an empty body, for commands without one. The default amount is 1. Throws RefusedRequest. */
function decodeCounterRequest(bytes: Uint8Array): CounterRequest {
  let name = "";
  let amount = 1n;
  let ttlMs = 0;
  if (bytes.length === 0) return { name, amount, ttlMs };
  decodeStruct(bytes, ["Name", "Amount", "TtlMs"], (field, reader) => {
    if (field === 0) name = reader.text();
    else if (field === 2) ttlMs = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (!reader.tryNil()) amount = reader.i64();
  });
  return { name, amount, ttlMs };
}

/** A counter as seen by the agent. */
export interface CounterRecord {
  readonly name: string;
  readonly value: bigint;
  /** The agent's own contribution, including its earlier runs. */
  readonly own: bigint;
}

/** Throws RefusedRequest. */
export function decodeCounters(bytes: Uint8Array): readonly CounterRecord[] {
  const records: CounterRecord[] = [];
  decodeStruct(bytes, ["Counter", "Counters"], (field, reader) => {
    const count = field === 0 ? 1 : reader.array();
    for (let i = 0; i < count && reader.ok; i++) {
      const texts = ["", "0", "0"];
      reader.struct(["Name", "Value", "Own"], (part) => {
        texts[part] = reader.textLossy();
      });
      records.push({ name: texts[0]!, value: whole(texts[1]!), own: whole(texts[2]!) });
    }
  });
  return records;
}

function whole(text: string): bigint {
  // 80 digits are more than any sum needs. A limit keeps BigInt fast.
  if (!/^-?\d{1,80}$/.test(text)) throw new RefusedRequest("a number that cannot be read");
  return BigInt(text);
}
