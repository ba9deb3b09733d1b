/** Checks the arguments of a node's methods and converts them for the protocol machine. */

import { types } from "node:util";
import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import type { QueryRequest } from "@hearsay/serf";
import { badOption, NodeError, optionError } from "../api/errors.ts";
import type { QueryOptions, Scope } from "../api/serf-api.ts";

/** Longest timeout of a query: ms. */
const MAX_QUERY_TIMEOUT_MS = 24 * 3600 * 1000;

const encoder = new TextEncoder();

/** @throws NodeError BAD_OPTION */
export function checkTargets(targets: unknown): readonly string[] {
  if (!Array.isArray(targets))
    throw optionError("targets", targets, 'must be an array of addresses such as "10.0.0.1:7946"');
  for (const target of targets) {
    if (typeof target !== "string")
      throw optionError("targets", target, "must contain only strings of the form host[:port]");
  }
  return targets as readonly string[];
}

/** A copy of the payload; null if there is none. Texts are encoded as UTF-8. */
export function checkPayload(payload: unknown): Uint8Array | null {
  if (payload === undefined || payload === null) return null;
  if (typeof payload === "string") return encoder.encode(payload);
  if (types.isUint8Array(payload)) return new Uint8Array(payload);
  throw badOption("payload", "must be a string or a Uint8Array");
}

/** Checks the name of an event or query. Name and payload have one common size limit. */
export function checkEventName(name: unknown): string {
  return checkText("name", name);
}

export interface QueryToSend extends QueryRequest {
  /** Default "zone". */
  readonly scope?: Scope;
}

export const queryOptions = [
  "filterNodes",
  "filterTags",
  "uncheckedPatterns",
  "acks",
  "relayFactor",
  "timeout",
  "timeoutMs",
  "endEarly",
  "scope",
  "signal",
];

export function checkQuery(name: unknown, payload: unknown, options: QueryOptions = {}): QueryToSend {
  const { filterNodes, filterTags, acks, relayFactor, endEarly, uncheckedPatterns, ...rest } = options;
  const scope = checkScope(rest.scope);
  if (scope !== "zone" && filterNodes !== undefined)
    throw badOption("filterNodes", `cannot be combined with the scope "${scope}"; use filterTags`);
  checkFlag("acks", acks);
  checkFlag("endEarly", endEarly);
  checkFlag("uncheckedPatterns", uncheckedPatterns);
  return {
    name: checkEventName(name),
    payload: checkPayload(payload),
    ...(filterNodes === undefined ? {} : { filterNodes: checkNodes(filterNodes) }),
    ...(filterTags === undefined ? {} : { filterTags: checkTagFilters(filterTags) }),
    uncheckedPatterns: uncheckedPatterns ?? false,
    requestAck: acks ?? true,
    relayFactor: checkNumber("relayFactor", relayFactor ?? 0, 255, Number.isInteger, "an integer from 0 to 255"),
    timeoutMs: checkNumber(
      rest.timeout === undefined && rest.timeoutMs !== undefined ? "timeoutMs" : "timeout",
      rest.timeout ?? rest.timeoutMs ?? 0,
      MAX_QUERY_TIMEOUT_MS,
      Number.isFinite,
      `a number of milliseconds from 0 to ${MAX_QUERY_TIMEOUT_MS} (one day)`,
    ),
    // The node cannot know when the other zones have answered.
    endEarly: (endEarly ?? false) && scope === "zone",
    scope,
  };
}

/** @throws NodeError BAD_OPTION */
export function checkScope(scope: unknown = "zone"): Scope {
  if (scope === "zone" || scope === "region" || scope === "all") return scope;
  throw optionError("scope", scope, "must be zone, region or all");
}

/** For calls that cannot be limited to a region. @throws NodeError BAD_OPTION */
export function checkZoneOrAll(scope: unknown): "zone" | "all" {
  const checked = checkScope(scope);
  if (checked !== "region") return checked;
  throw optionError("scope", scope, 'must be "zone" or "all" in this call');
}

/** Checks the name of a member to look up. Programs often pass the member itself. @throws NodeError BAD_OPTION */
export function checkMemberName(name: unknown): string {
  if (typeof name === "string") return name;
  throw optionError("member", name, "must be a string such as member.name");
}

function checkText(option: string, text: unknown, rule = "must be a string"): string {
  if (typeof text !== "string") throw optionError(option, text, rule);
  if (/\p{Surrogate}/u.test(text)) throw optionError(option, text, "must be well-formed Unicode");
  return text;
}

function checkNodes(nodes: unknown): string[] {
  if (!Array.isArray(nodes)) throw optionError("filterNodes", nodes, "must be an array of member names");
  // Serf treats an empty list as no filter, so all members would answer: surprising if a program has computed the list.
  if (nodes.length === 0) throw badOption("filterNodes", "must not be empty; omit it to query all members");
  return nodes.map((name: unknown, i) => checkText(`filterNodes[${i}]`, name));
}

function checkTagFilters(filters: unknown): Record<string, string> {
  if (typeof filters !== "object" || filters === null || Array.isArray(filters)) {
    throw optionError("filterTags", filters, 'must be an object that maps tags to patterns, such as { role: "web" }');
  }
  for (const [tag, pattern] of Object.entries(filters)) {
    checkText(`filterTags.${tag}`, pattern, 'must be a string pattern such as "^web$"');
  }
  return { ...(filters as Record<string, string>) };
}

/** Checks the key whose owner is requested. An unpaired surrogate has no UTF-8 form to hash. */
export function checkOwnedKey(key: unknown): string {
  return checkText("key", key);
}

/** Checks the names from which an owner is chosen. A string is refused, because it is an iterable of its characters. */
export function checkCandidateNames(names: unknown): readonly string[] {
  if (typeof names !== "object" || names === null || !(Symbol.iterator in names)) {
    throw optionError("names", names, "must be an array of member names");
  }
  return Array.from(names as Iterable<unknown>, (name, i) => checkText(`names[${i}]`, name));
}

/** Checks the number of requested owners. */
export function checkOwnerCount(count: unknown): number {
  return checkNumber("count", count, Number.MAX_SAFE_INTEGER, Number.isInteger, "a non-negative integer");
}

/** Checks the tags that members must have. A Map is refused: it has no properties, so it would select every member. */
export function checkWantedTags(tags: unknown): Readonly<Record<string, string>> {
  if (typeof tags !== "object" || tags === null || Symbol.iterator in tags) {
    throw optionError("tags", tags, 'must be an object with string values, such as { role: "web" }');
  }
  for (const [tag, value] of Object.entries(tags)) checkText(`tags.${tag}`, value);
  return tags as Readonly<Record<string, string>>;
}

/** As `checkWantedTags`, for `alive`, whose options are easily mistaken for its first argument. */
export function checkAliveTags(tags: unknown, method: string): Readonly<Record<string, string>> {
  const { self } = Object(tags);
  if (typeof self === "boolean")
    throw optionError("tags.self", self, "must be a string", {
      hint: `pass { self: ${self} } as the second argument: ${method}({}, { self: ${self} })`,
    });
  return checkWantedTags(tags);
}

/** Checks a boolean option of a method, which may be undefined. */
export function checkFlag(option: string, value: unknown): void {
  if (value !== undefined && typeof value !== "boolean") throw optionError(option, value, "must be a boolean");
}

function checkNumber(
  option: string,
  value: unknown,
  greatest: number,
  isKind: (value: unknown) => boolean,
  expected: string,
): number {
  if (typeof value === "number" && isKind(value) && value >= 0 && value <= greatest) return value;
  throw optionError(option, value, `must be ${expected}`);
}

/**
 * Checks that a node can reach the receivers of a scope.
 * @param place of the node. Undefined: it knows no other zones
 * @throws NodeError UNSUPPORTED
 */
export function requireScope(scope: Scope = "zone", place: { readonly region: string | undefined } | undefined): void {
  if (scope === "zone") return;
  if (place === undefined)
    throw new NodeError(
      "UNSUPPORTED",
      "this node is not part of a federation: set the levels option, or -retry-join-wan on an agent",
    );
  if (scope === "region" && place.region === undefined)
    throw new NodeError("UNSUPPORTED", "this node has no region: set the levels.region option, or -region on an agent");
}

export function isWide(scope: Scope | undefined): scope is WideScope {
  return scope === "region" || scope === "all";
}
