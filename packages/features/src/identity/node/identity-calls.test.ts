/** Tests `node.identity` and the commands of an authority, with a protocol machine that gives fixed answers. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import type { Identity } from "../protocol/extension.ts";
import { issueTicket } from "../protocol/ticket.ts";
import { initIdentity, issueAdmission, issueRevocationText, revocationBytesOf } from "./authority.ts";
import { IdentityCalls } from "./identity-calls.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-identity-calls-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const settings = { signer: { publicKey: "OWN", start: 7 }, mode: "enforce" };
const trust = {
  revoked: () => ["Z", "B"],
  known: () => [
    { name: "me", key: "OWN", until: 0, isListed: false },
    { name: "c", key: "C", until: 0, isListed: false },
    { name: "a", key: "A", until: 5000, isListed: true },
    { name: "b", key: "B", until: 6000, isListed: false },
  ],
};

/** @param given parts of the machine. Undefined: claims are not signed */
function callsOf(given: Partial<Record<keyof Identity, unknown>> | undefined) {
  let saved = 0;
  const file = {
    async save(read: () => unknown) {
      read();
      saved++;
    },
  };
  const machine = given && { settings, trust, revocations: { all: () => [] }, ...given };
  const calls = new IdentityCalls(fakeHost(machine).host, file as never);
  return { calls, saves: () => saved };
}

async function failure(act: () => unknown): Promise<string> {
  try {
    return String(await act());
  } catch (error) {
    return errorText(error);
  }
}

test("what a node knows about keys", async () => {
  expect(await callsOf({}).calls.show()).toEqual({
    name: "me",
    publicKey: "OWN",
    start: 7,
    signedClaims: "enforce",
    revokedKeys: ["B", "Z"],
    members: [
      { name: "a", publicKey: "A", source: "listed", ticketUntil: new Date(5000) },
      { name: "b", publicKey: "B", source: "ticket", ticketUntil: new Date(6000) },
      { name: "c", publicKey: "C", source: "first-use" },
    ],
  });
  const ticket = issueTicket({ sign: () => new Uint8Array(64) }, "me", "OWN", 9000);
  const withTicket = { settings: { ...settings, ticket }, trust: { ...trust, authority: "AUTHORITY" } };
  expect(await callsOf(withTicket).calls.show()).toMatchObject({
    authorityKey: "AUTHORITY",
    ticketUntil: new Date(9000),
  });
});

test("each answer of the protocol machine has its error", async () => {
  const outcomes: string[] = [];
  for (const answer of [undefined, "invalid", "full", "known", "new"]) {
    const { calls, saves } = callsOf({ revoke: () => answer });
    outcomes.push(`revoke, ${answer}: ${await failure(() => calls.revoke(new Uint8Array(1)))}, saved ${saves()}`);
  }
  for (const answer of [undefined, "unknown", "listed", "alive", "released"]) {
    const { calls } = callsOf(answer ? { releaseName: () => answer } : undefined);
    outcomes.push(`forget, ${answer}: ${await failure(() => calls.forget("web-1"))}`);
  }
  const { calls } = callsOf(undefined);
  outcomes.push(
    `off: ${await failure(() => calls.show())}`,
    `off: ${await failure(() => calls.revoke(new Uint8Array(1)))}`,
  );
  expect(outcomes.join("\n")).toMatchInlineSnapshot(`
    "revoke, undefined: UNSUPPORTED | this node has no authority key; set authorityKey on all members, saved 0
    revoke, invalid: BAD_OPTION revocation | revocation is not signed by the authority configured in authorityKey, saved 0
    revoke, full: TOO_MANY_KEYS | the limit of 1024 revoked keys has been reached; list additional keys in revokedKeys, saved 0
    revoke, known: undefined, saved 1
    revoke, new: undefined, saved 1
    forget, undefined: UNSUPPORTED | signed claims are disabled on this node; set signedClaims
    forget, unknown: UNKNOWN_MEMBER | this node has no key on record for "web-1"
    forget, listed: BAD_OPTION name | the key of member "web-1" is configured in memberKeys; change it there
    forget, alive: BAD_OPTION name | member "web-1" is still alive and using its key; stop that process, and wait until the member is marked as failed
    forget, released: undefined
    off: UNSUPPORTED | signed claims are disabled on this node; set signedClaims
    off: UNSUPPORTED | signed claims are disabled on this node; set signedClaims"
  `);
});

test("an authority is created once, and issues tickets and revocations", async () => {
  const path = join(folder, "authority.json");
  const relative = async (act: () => Promise<unknown>) => (await failure(act)).replaceAll(path, "FILE");
  expect(await relative(() => issueAdmission(path, "web-1", "A".repeat(43), 5000))).toBe(
    "IDENTITY_FILE | FILE: does not exist; create it with hearsay identity init",
  );
  expect(await initIdentity(path)).toMatch(/^[\w-]{43}$/);
  expect(await relative(() => initIdentity(path))).toBe("IDENTITY_FILE | FILE: already exists");
  expect(await issueAdmission(path, "web-1", "A".repeat(43), 5000)).toMatch(/^[\w-]+$/);
  const text = await issueRevocationText(path, "A".repeat(43));
  expect(Buffer.from(revocationBytesOf(`\n${text} `)!).toString("latin1")).toMatch(/^A{43}/);
  expect([revocationBytesOf(text.slice(4)), revocationBytesOf(5), revocationBytesOf(undefined)]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});
