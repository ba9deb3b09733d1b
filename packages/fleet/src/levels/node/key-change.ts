/**
 * Changes the encryption keys of all zones in one step: first every zone lists its keys, which shows whether all are ready, then one zone
 * after another carries out the change. It ends at the first zone in which a member fails.
 */

import { NodeError } from "@hearsay/node/api/errors";
import type { DeviceKeyCount, KeyResult, KeyResultOfZone } from "@hearsay/node/api/serf-api";
import { keyInUse, needOfDevices } from "@hearsay/node/keys/device-count";
import type { KeyOperation } from "@hearsay/serf";
import type { ReachableZone, ZoneKeyReply, ZoneKeyRequest, ZoneKeyResult } from "../protocol/key-messages.ts";

/** Number of zones that list their keys at the same time. */
const LISTED_AT_ONCE = 32;
/** How often a zone does an operation if members have not answered. Answers are single packets: of thousands, one is sometimes lost. */
const ATTEMPTS = 3;
/** Number of zones that an error names. */
const MAX_NAMED = 10;

/** The problem of a zone without a living bridge, as the bridges of other zones report it. */
export const UNREACHABLE = "cannot be reached";
/** The problem of a zone that needs no key. */
export const UNENCRYPTED = "its bridges do not use encryption";
const ZONE_BY_ZONE =
  "restore the link, or rotate the key zone by zone: omit the scope, and do each step in every zone before the next step";

interface ZonesToChange {
  /** The zone of this node. */
  readonly own: string;
  /** Number of zones of which this node knows by the notices of the bridges, its own included. */
  readonly known: number;
  /** Runs a key operation in the pool of this node. */
  change(operation: KeyOperation, key: Uint8Array | undefined): Promise<KeyResult>;
  /** Has a request carried out by a bridge. Undefined: no bridge has replied. */
  ask(request: ZoneKeyRequest): Promise<ZoneKeyReply | undefined>;
}

/** The counts of a zone that has not answered. */
const nothing: ZoneKeyResult = {
  error: "",
  nodes: 0,
  responses: 0,
  errors: 0,
  messages: {},
  silent: [],
  keys: {},
  primaryKeys: {},
  devices: null,
};

interface Outcome {
  readonly zone: string;
  /** Undefined: the zone has not carried out the operation, or its result is not known. */
  readonly result?: ZoneKeyResult;
  /** Empty: all members of the zone have succeeded. */
  readonly problem: string;
}

/**
 * Repeating it does no harm: members that have done the operation already are not affected.
 * @param isForced a removal ignores devices and omits unreachable zones
 * @throws NodeError ZONES_NOT_READY or KEY_IN_USE (nothing was changed), and the errors of `change`
 */
export async function changeKeysOfAll(
  zones: ZonesToChange,
  operation: KeyOperation,
  key: Uint8Array | undefined,
  isForced = false,
): Promise<KeyResult> {
  const others = await findOthers(zones);
  if (typeof others === "string") throw notReady(others);
  if (others.length === 0) throw notReady("this zone's bridges have not discovered another zone yet");
  const all = await listIn(zones, [{ zone: zones.own, problem: "" }, ...others]);
  if (operation === "list") return combined(zones.own, all, devicesOfAll(all));

  const omitted = isForced ? all.filter(({ problem }) => problem === UNREACHABLE) : [];
  const listed = all.filter((outcome) => !omitted.includes(outcome));
  const name = Buffer.from(key!).toString("base64");
  const obstacles = listed.flatMap((outcome) => obstacleIn(outcome, operation, name) ?? []);
  const remedy = listed.some(({ problem }) => problem === UNREACHABLE) ? `; ${ZONE_BY_ZONE}` : "";
  if (obstacles.length > 0) throw notReady(few(obstacles, "; ") + remedy);
  if (operation === "remove" && !isForced) {
    const needs = listed.flatMap(({ zone, result }) => {
      const need = needOfDevices(result!, key!);
      return need === undefined ? [] : `${zone}: ${need}`;
    });
    if (needs.length > 0) throw keyInUse(few(needs, "; "));
  }

  const outcomes: Outcome[] = [];
  for (const zone of listed) {
    const isStopped = outcomes.some(({ problem }) => problem !== "");
    outcomes.push(isStopped ? { zone: zone.zone, problem: "not begun" } : await runIn(zones, zone, operation, key));
  }
  return combined(zones.own, outcomes, operation === "remove" ? devicesOfAll(outcomes) : undefined, omitted);
}

/** Why this zone must keep a key: other zones encrypt with the key, or cannot be asked. Undefined if they do not need it. */
export async function needOfOthers(zones: ZonesToChange, key: Uint8Array): Promise<string | undefined> {
  const others = await findOthers(zones);
  if (typeof others === "string") return `other zones may still use this key (${others})`;
  const name = Buffer.from(key).toString("base64");
  const needs = (await listIn(zones, others)).flatMap(({ zone, result, problem }) => {
    if (problem === UNENCRYPTED) return [];
    if (!result) return `zone ${zone} may still use this key (${problem})`;
    return result.primaryKeys[name] ? `zone ${zone} still encrypts with this key` : [];
  });
  return needs.length > 0 ? few(needs, "; ") : undefined;
}

/** Lists the keys in these zones. Adds the lost zones that only they remember: this zone may have restarted since the loss. */
async function listIn(zones: ZonesToChange, asked: readonly ReachableZone[]): Promise<Outcome[]> {
  const listed: Outcome[] = [];
  while (listed.length < asked.length) {
    const next = asked.slice(listed.length, listed.length + LISTED_AT_ONCE);
    listed.push(...(await Promise.all(next.map((zone) => runIn(zones, zone, "list", undefined)))));
  }
  const forgotten = new Set(listed.flatMap(({ result }) => result?.lost ?? []));
  forgotten.delete(zones.own);
  for (const { zone } of asked) forgotten.delete(zone);
  return [...listed, ...Array.from(forgotten, (zone) => ({ zone, problem: UNREACHABLE }))];
}

/** The other zones, or the reason why they are not known. */
async function findOthers({ known, ask }: ZonesToChange): Promise<readonly ReachableZone[] | string> {
  const reply = await ask(listOf(""));
  if (reply?.type !== "zones") {
    const reason = "no bridge in this zone can change keys: the bridges are being replaced or do not use encryption";
    return reply?.type === "refusal" ? reply.reason : reason;
  }
  // A bridge that has lost its links, or has just started, must not pass for a pool of few zones.
  if (reply.zones.length + 1 < known)
    return `the bridge has discovered only ${reply.zones.length + 1} of ${known} zones; try again in a few seconds`;
  return reply.zones;
}

async function runIn(
  zones: ZonesToChange,
  zone: ReachableZone,
  operation: KeyOperation,
  key: Uint8Array | undefined,
): Promise<Outcome> {
  const first = await runOnce(zones, zone, operation, key);
  const { silent = [], errors = 0, nodes = 0 } = first.result ?? {};
  const attempts = silent.length > 0 && errors === 0 ? ATTEMPTS : 1;
  for (let attempt = 2; attempt <= attempts; attempt++) {
    const next = await runOnce(zones, zone, operation, key);
    // If a silent member has failed meanwhile, the zone is complete without it. The caller should know of it.
    if (next.problem === "" && next.result!.nodes >= nodes) return next;
  }
  return first;
}

async function runOnce(
  { own, change, ask }: ZonesToChange,
  { zone, problem }: ReachableZone,
  operation: KeyOperation,
  key: Uint8Array | undefined,
): Promise<Outcome> {
  if (problem !== "") return { zone, problem };
  if (zone === own) {
    const result = await change(operation, key);
    return { zone, result: { devices: null, ...result }, problem: result.error };
  }
  const reply = key ? await changeIn(zone, operation, key, ask) : await ask(listOf(zone));
  if (reply?.type === "result") return { zone, result: reply.result, problem: reply.result.error };
  return { zone, problem: reply?.type === "refusal" ? reply.reason : "no answer" };
}

async function changeIn(zone: string, operation: KeyOperation, key: Uint8Array, ask: ZonesToChange["ask"]) {
  const begun = await ask({ ...listOf(zone), operation: "begin" });
  return begun?.type === "token" ? ask({ zone, operation, key, token: begun.token }) : begun;
}

function listOf(zone: string): ZoneKeyRequest {
  return { zone, operation: "list", key: new Uint8Array(0), token: 0 };
}

/** Why the operation must not begin, or undefined. @param key in base64 */
function obstacleIn({ zone, result, problem }: Outcome, operation: KeyOperation, key: string): string | undefined {
  if (problem !== "" || !result) {
    const silent = result?.silent.length ? `; no answer from ${few(result.silent, ", ")}` : "";
    return `${zone}: ${problem}${silent}`;
  }
  const lacking = result.nodes - (result.keys[key] ?? 0);
  if (operation === "use" && lacking > 0) {
    // A member with many keys lists only some of them, and says so.
    const remarks = Object.entries(result.messages).map(([member, text]) => `; ${member}: ${text}`);
    return `${zone}: ${lacking} of ${result.nodes} members did not report the key; install it first${remarks[0] ?? ""}`;
  }
  const using = result.primaryKeys[key] ?? 0;
  if (operation === "remove" && using > 0)
    return `${zone}: ${using} of ${result.nodes} members are still encrypting with the key; switch to another key first`;
  return undefined;
}

/**
 * The sums over all zones, and the result of each.
 * @param omitted zones that do not affect `ok`, like failed members
 */
function combined(
  own: string,
  outcomes: readonly Outcome[],
  devices: DeviceKeyCount | undefined,
  omitted: readonly Outcome[] = [],
): KeyResult {
  const zones = [...outcomes, ...omitted].map(({ zone, result, problem }) => {
    const { devices: ofZone, failed, lost: _, ...counts } = result ?? nothing;
    return {
      ...counts,
      ...(failed?.length && { failed }),
      ...(ofZone && { devices: ofZone }),
      zone,
      ok: problem === "",
      error: problem,
    };
  });
  const messages: Record<string, string> = {};
  const silent: string[] = [];
  const failed: string[] = [];
  const keys: Record<string, number> = {};
  const primaryKeys: Record<string, number> = {};
  for (const { zone, ...result } of zones) {
    const named = (member: string) => (zone === own ? member : `${member}.${zone}`);
    for (const [member, text] of Object.entries(result.messages)) messages[named(member)] = text;
    silent.push(...result.silent.map(named));
    failed.push(...(result.failed ?? []).map(named));
    add(keys, result.keys);
    add(primaryKeys, result.primaryKeys);
  }
  const sum = (field: "nodes" | "responses" | "errors") => zones.reduce((total, zone) => total + zone[field], 0);
  const counts = { nodes: sum("nodes"), responses: sum("responses"), errors: sum("errors") };
  const error = errorOf(zones.slice(0, outcomes.length));
  return {
    ok: error === "",
    error,
    ...counts,
    messages,
    silent: silent.sort(),
    ...(failed.length > 0 && { failed: failed.sort() }),
    keys,
    primaryKeys,
    ...(devices && { devices }),
    zones,
  };
}

/** Undefined if the zones that have answered have no gateway. */
function devicesOfAll(outcomes: readonly Outcome[]): DeviceKeyCount | undefined {
  if (outcomes.every(({ result }) => result === undefined || result.devices === null)) return undefined;
  const keys: Record<string, number> = {};
  const incomplete: string[] = [];
  for (const { zone, result, problem } of outcomes) {
    if (result?.devices === null) continue;
    add(keys, result?.devices?.keys ?? {});
    const reasons = result?.devices?.incomplete ?? [problem];
    incomplete.push(...reasons.map((reason) => `${zone}: ${reason}`));
  }
  return { keys, incomplete };
}

function errorOf(zones: readonly KeyResultOfZone[]): string {
  const done = zones.filter(({ ok }) => ok).map(({ zone }) => zone);
  const others = zones.filter(({ ok }) => !ok).map(({ zone, error }) => `${zone} (${error})`);
  if (others.length === 0) return "";
  return `complete in ${done.length === 0 ? "no zone" : few(done, ", ")}; not complete in ${few(others, ", ")}`;
}

function add(totals: Record<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [key, count] of Object.entries(counts)) totals[key] = (totals[key] ?? 0) + count;
}

/** The first of the texts, and the number of the others. */
function few(texts: readonly string[], separator: string): string {
  const more = texts.length - MAX_NAMED;
  return `${texts.slice(0, MAX_NAMED).join(separator)}${more > 0 ? `${separator}and ${more} more` : ""}`;
}

function notReady(reason: string): NodeError {
  return new NodeError("ZONES_NOT_READY", `no key was changed: ${reason}`);
}
