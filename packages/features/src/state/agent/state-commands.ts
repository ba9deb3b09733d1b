/**
 * `state-get`, `-set`, `-delete`, `-list` and `-watch`: keys of members, and shared keys. With `-region` or `-all` after the name: the
 * shared keys of the agent's region, or of all zones. Serf has no such commands.
 */

import { roundedInteger } from "@hearsay/agent/rounded-integer";
import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { RefusedRequest, STATE_ERRORS, serfText, type Translations } from "@hearsay/agent/rpc/errors";
import type { HearsayNode, Scope, SharedChange, StateChange, Watched } from "@hearsay/node";
import type { MsgpackInput } from "@hearsay/wire";
import {
  decodeStateRequest,
  readValue,
  type StateRequest,
  stateChangeBody,
  stateRecordBody,
} from "./state-messages.ts";
import { isUnknownMember, readPage, recordOf, recordsAfter } from "./state-records.ts";

interface ScopedRequest extends StateRequest {
  readonly scope: Scope;
}

type Run = (session: CommandContext, request: ScopedRequest, seq: bigint) => Answer | Promise<Answer>;

/** Error messages of state commands by NodeError code. */
export const STATE_WORDS: Translations = { UNSUPPORTED: STATE_ERRORS.off };

const RUNS = { "state-get": get, "state-set": set, "state-delete": remove, "state-list": list, "state-watch": watch };

// Commands of their own: an agent of an earlier version would ignore a field with the scope, and change the keys of its zone.
export const STATE_COMMANDS: readonly (readonly [string, Command])[] = Object.entries(RUNS).flatMap(
  ([name, run]) =>
    [
      [name, command(run, "zone")],
      [`${name}-region`, command(run, "region")],
      [`${name}-all`, command(run, "all")],
    ] as const,
);

function command(run: Run, scope: Scope): Command {
  return {
    hasBody: true,
    async run(session, body, seq) {
      const decoded = decodeStateRequest(body);
      const request = { ...decoded, scope, shared: decoded.shared || scope !== "zone" };
      if (request.shared && request.member !== "") return { error: STATE_ERRORS.sharedMember };
      try {
        return await run(session, request, seq);
      } catch (error) {
        return { error: serfText(error, scope === "zone" ? STATE_WORDS : {}) };
      }
    },
  };
}

function get({ host: { node } }: CommandContext, request: ScopedRequest): Answer {
  if (isUnknownMember(node, request)) return { error: STATE_ERRORS.noSuchMember };
  const record = recordOf(node, request);
  return record === undefined ? { error: STATE_ERRORS.noSuchKey } : { body: { Entry: stateRecordBody(record) } };
}

async function set({ host: { node }, gone }: CommandContext, request: ScopedRequest): Promise<Answer> {
  const { shared, scope, key, ttlMs } = request;
  if (!isOwn(node, request)) return { error: STATE_ERRORS.notOwn };
  const value = readSent(request);
  if (value === undefined) return { error: STATE_ERRORS.badValue };
  const options = { signal: gone, ...(ttlMs === 0 ? {} : { ttl: ttlMs }) };
  if (shared) await node.shared.set(key, value, { ...options, scope });
  else await node.state.set(key, value, options);
  return {};
}

async function remove({ host: { node }, gone }: CommandContext, request: ScopedRequest): Promise<Answer> {
  if (!isOwn(node, request)) return { error: STATE_ERRORS.notOwn };
  const { shared, scope, key } = request;
  const found = await (shared
    ? node.shared.delete(key, { signal: gone, scope })
    : node.state.delete(key, { signal: gone }));
  return found ? {} : { error: STATE_ERRORS.noSuchKey };
}

// ---- lists

async function list({ host: { node } }: CommandContext, request: ScopedRequest): Promise<Answer> {
  if (isUnknownMember(node, request)) return { error: STATE_ERRORS.noSuchMember };
  const { items, more } = await readPage(recordsAfter(node, request), (record) => {
    const body = stateRecordBody(record);
    return { item: body, size: sizeOf(body.Json) + sizeOf(body.Bytes) };
  });
  return { body: { Entries: items, More: more } };
}

const sizeOf = (value: MsgpackInput): number =>
  typeof value === "string" || value instanceof Uint8Array ? value.length : 0;

// ---- changes

function watch({ host: { node }, streams, watches }: CommandContext, request: ScopedRequest, seq: bigint): Answer {
  const { shared, scope, member, prefix, initial } = request;
  if (streams.has(seq) || watches.has(seq)) return { error: STATE_ERRORS.watchExists };
  let dropped = 0;
  // The member need not exist yet: a watch reports future changes.
  return watches.open<Watched<StateChange> | Watched<SharedChange>>(
    seq,
    (signal) =>
      shared ? node.shared.watch(prefix, { initial, signal, scope }) : node.state.watch(prefix, { initial, signal }),
    (change) => {
      dropped += change.dropped;
      if (!shared && member !== "" && ownerOf(change) !== member) return undefined;
      const body = stateChangeBody(change, dropped);
      dropped = 0;
      return body;
    },
  );
}

const ownerOf = (change: Watched<StateChange> | Watched<SharedChange>): string =>
  "member" in change ? change.member : change.writer;

// ---- owners

function isOwn(node: HearsayNode, { shared, member }: StateRequest): boolean {
  return shared || member === "" || member === node.name;
}

/** Undefined for an invalid value; throws for a rounded one. The client gets an error, and the connection stays open. */
export function readSent({ json, bytes }: Pick<StateRequest, "json" | "bytes">) {
  try {
    const value = readValue(json, bytes);
    const rounded = bytes === undefined ? roundedInteger(json ?? "") : undefined;
    if (rounded !== undefined) throw new Error(`The value is not exact: ${rounded}`);
    return value;
  } catch (error) {
    if (error instanceof RefusedRequest) return undefined;
    throw error;
  }
}
