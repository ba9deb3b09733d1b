/** `hearsay identity show`, `revoke` and `forget`: the keys that running agents know, and the key in a file. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, printable, table } from "@hearsay/agent/cli/output";
import { type Call, UsageError } from "@hearsay/agent/cli/spec";
import { dateText } from "@hearsay/agent/cli/time-text";
import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import { issueRevocationText, readExisting } from "../node/authority.ts";
import { isPublicKey } from "../node/ed25519.ts";
import type { IdentityInfo, KnownMemberKey } from "../node/identity-api.ts";
import { IDENTITY_OPERATIONS } from "../operations.ts";
import { withFile } from "./identity.ts";

const NO_KEYS = "does not support signed claims";

export async function show(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const [file] = call.args;
  if (file !== undefined) {
    const { publicKey, start } = await withFile(() => readExisting(file));
    call.io.out(format === "json" ? json({ publicKey, start }) : `${publicKey}\n`);
    return 0;
  }
  const info = await ask(call, "Error", (client) => client.of(IDENTITY_OPERATIONS).show());
  call.io.out(format === "json" ? json(info) : text(info));
  return 0;
}

export async function revoke(call: Call): Promise<number> {
  const word = call.args[0]!;
  const authority = call.flags.text("authority");
  if (authority === undefined && isPublicKey(word)) {
    throw new UsageError("-authority is required; specify the identity file of the pool's authority");
  }
  if (authority !== undefined && !isPublicKey(word)) {
    throw new UsageError(`${word} is not a valid public key; run "hearsay identity show" to list the members' keys`);
  }
  const revocation = authority === undefined ? word : await withFile(() => issueRevocationText(authority, word));
  if (call.flags.on("print")) call.io.out(`${revocation}\n`);
  else await ask(call, "Error revoking the key", (client) => spread(call, client, revocation));
  return 0;
}

export async function forget(call: Call): Promise<number> {
  const name = call.args[0]!;
  const authority = call.flags.text("authority");
  await ask(call, "Error", async (client) => {
    const identity = client.of(IDENTITY_OPERATIONS);
    if (authority === undefined) return void (await identity.forget({ name }));
    const { members } = await identity.show();
    const key = members.find((member) => member.name === name)?.publicKey;
    const revocation = key && (await withFile(() => issueRevocationText(authority, key)));
    // Refused if no key is known, or if the member is alive: then its key is not lost.
    await identity.forget({ name });
    if (revocation) await spread(call, client, revocation);
  });
  return 0;
}

/** Revokes a key, and names the living members that sign their claims but take no revocations. */
async function spread({ io }: Call, client: RpcClient, revocation: string): Promise<void> {
  await client.of(IDENTITY_OPERATIONS).revoke({ revocation });
  const others = (await client.members()).filter(({ status, tags: { hs = "" } }) => {
    return status === "alive" && hs.includes("i") && !hs.includes("r");
  });
  if (others.length === 0) return;
  const names = others.map(({ name }) => printable(name)).join(", ");
  io.err(
    `the key was not revoked on ${names}: add it to revoked_keys on those members, or upgrade them and set authority_key\n`,
  );
}

const ask = <T>(call: Call, failing: string, use: (client: RpcClient) => Promise<T>): Promise<T> =>
  withHearsayAgent(call, failing, NO_KEYS, use);

function text({ name, publicKey, start, signedClaims, authorityKey, revokedKeys, members, ...own }: IdentityInfo) {
  const rows = [
    ["name", name],
    ["public key", revokedKeys.includes(publicKey) ? `${publicKey} (revoked)` : publicKey],
    ["start", String(start)],
    ["signed claims", signedClaims],
    ...(own.ticketUntil ? [["ticket", `valid until ${dateText(own.ticketUntil)}`]] : []),
    ...(authorityKey ? [["authority", authorityKey]] : []),
    ...revokedKeys.map((key) => ["revoked", key]),
  ];
  const known = members.map((member) => [member.name, member.publicKey, sourceText(member)]);
  return `${table(rows)}${known.length > 0 ? "\n" : ""}${table(known)}`;
}

function sourceText({ source, ticketUntil }: KnownMemberKey): string {
  if (source === "ticket" && ticketUntil) return `ticket valid until ${dateText(ticketUntil)}`;
  return source === "listed" ? "listed in member_keys" : "first key of this name";
}
