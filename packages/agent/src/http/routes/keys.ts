/**
 * Routes for the encryption keys of all members. No answer contains a key: keys are named by a fingerprint, the first eight hex
 * digits of the SHA-256 of their bytes.
 */

import { createHash } from "node:crypto";
import { type DeviceKeyCount, lockOutWarning } from "@hearsay/mesh/model/key-result";
import type { BaseNode } from "@hearsay/node/api/api";
import type { KeyResult } from "@hearsay/node/api/serf-api";
import { checkKey } from "@hearsay/node/keys/encryption-key";
import * as v from "valibot";
import { described, integer, switchParameter, text, whole } from "../base/describe.ts";
import { HttpProblem } from "../base/problem.ts";
import { jsonRoute, type Route } from "../base/route.ts";

const counts = {
  ok: described("Whether every member that was alive has carried out the operation.", v.boolean()),
  error: text("Empty if `ok`."),
  nodes: integer("Number of members that were alive, the agent included."),
  responses: integer("Number of members that answered."),
  errors: integer("Number of answers that report a failure."),
  messages: described("Reasons of failures, and remarks, by member.", v.record(v.string(), v.string())),
  silent: described("Members that have not answered.", v.array(v.string())),
  failed: v.optional(described("Failed members, which have missed the operation.", v.array(v.string()))),
};
const resultEntries = {
  ...counts,
  devices: v.optional(
    described(
      "For a list or a removal in a pool with gateways: the keys with which devices last checked in.",
      v.object({
        keys: described("Number of devices by the key's fingerprint.", v.record(v.string(), whole)),
        incomplete: described("Reasons why devices may be missing from the count.", v.array(v.string())),
      }),
    ),
  ),
  zones: v.optional(
    described("With the scope `all`: the result of each zone.", v.array(v.object({ zone: v.string(), ...counts }))),
  ),
};

const scopeQuery = v.object({
  scope: v.optional(
    described("`zone`: the members of the agent's pool. `all`: the members of all zones.", v.picklist(["zone", "all"])),
    "zone",
  ),
});
type Scope = v.InferOutput<typeof scopeQuery>["scope"];

const fingerprint = text("First eight hex digits of the SHA-256 of the key's bytes.");
export const keyChangeSchema = v.object({
  fingerprint,
  ...resultEntries,
  warning: v.optional(text("Set if a removal may have locked devices out.")),
});

function resultJson({ zones, devices, ...result }: KeyResult) {
  return {
    ...countsJson(result),
    ...(devices && { devices: devicesJson(devices) }),
    ...(zones ? { zones: zones.map((of) => ({ zone: of.zone, ...countsJson(of) })) } : {}),
  };
}

function devicesJson({ keys, incomplete }: DeviceKeyCount) {
  const byFingerprint = Object.entries(keys).map(([key, count]) => [fingerprintOf(bytesOf(key)), count] as const);
  return { keys: Object.fromEntries(byFingerprint), incomplete: [...incomplete] };
}

/** Without the keys. */
function countsJson({ ok, error, nodes, responses, errors, messages, silent, failed }: Omit<KeyResult, "zones">) {
  return {
    ok,
    error,
    nodes,
    responses,
    errors,
    messages: { ...messages },
    silent: [...silent],
    ...(failed && { failed: [...failed] }),
  };
}

function fingerprintOf(key: Uint8Array): string {
  return createHash("sha256").update(key).digest("hex").slice(0, 8);
}

const bytesOf = (key: string): Uint8Array => Buffer.from(key, "base64");

/** Asks the members for the key with this fingerprint. */
async function findKey(node: BaseNode, wanted: string, scope: Scope, signal: AbortSignal): Promise<string> {
  const { keys, error } = await node.keys.list({ scope, signal });
  const found = Object.keys(keys).find((key) => fingerprintOf(bytesOf(key)) === wanted);
  if (found !== undefined) return found;
  const problem = error === "" ? "" : ` (${error})`;
  throw new HttpProblem(404, "UNKNOWN_KEY", `no member has a key with the fingerprint "${wanted}"${problem}`);
}

export const KEY_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/keys",
    summary: "Fingerprints of the encryption keys, and the number of members that have each.",
    query: scopeQuery,
    answer: v.object({
      keys: v.array(
        v.object({
          fingerprint,
          members: integer("Number of members that have the key."),
          primary: integer("Number of members that encrypt with it."),
        }),
      ),
      ...resultEntries,
    }),
    async run({ host: { node }, query: { scope }, signal }) {
      const result = await node.keys.list({ scope, signal });
      const keys = Object.entries(result.keys).map(([key, members]) => ({
        fingerprint: fingerprintOf(bytesOf(key)),
        members,
        primary: result.primaryKeys[key] ?? 0,
      }));
      return { keys, ...resultJson(result) };
    },
  }),
  jsonRoute({
    method: "POST",
    path: "/v1/keys",
    summary: "Installs a key on all members, which can then decrypt with it.",
    query: scopeQuery,
    body: v.strictObject({ key: text("16, 24 or 32 bytes in base64.") }),
    answer: keyChangeSchema,
    async run({ host: { node }, query: { scope }, body, signal }) {
      const key = checkKey("key", body.key);
      return { fingerprint: fingerprintOf(key), ...resultJson(await node.keys.install(key, { scope, signal })) };
    },
  }),
  jsonRoute({
    method: "POST",
    path: "/v1/keys/{fingerprint}/use",
    summary: "Makes an installed key the primary key, with which all members encrypt.",
    query: scopeQuery,
    answer: keyChangeSchema,
    async run({ host: { node }, params: { fingerprint: wanted = "" }, query: { scope }, signal }) {
      const key = await findKey(node, wanted, scope, signal);
      return { fingerprint: wanted, ...resultJson(await node.keys.use(key, { scope, signal })) };
    },
  }),
  jsonRoute({
    method: "DELETE",
    path: "/v1/keys/{fingerprint}",
    summary: "Removes a key that is not the primary key from all members.",
    query: v.object({
      ...scopeQuery.entries,
      force: described(
        "Remove the key although devices or other zones may need it.",
        v.optional(switchParameter, "false"),
      ),
    }),
    answer: keyChangeSchema,
    async run({ host: { node }, params: { fingerprint: wanted = "" }, query: { scope, force }, signal }) {
      const key = await findKey(node, wanted, scope, signal);
      const result = await node.keys.remove(key, { scope, force, signal });
      const warning = lockOutWarning(result);
      return { fingerprint: wanted, ...resultJson(result), ...(warning === undefined ? {} : { warning }) };
    },
  }),
];
