/** What a node says about the keys that it knows, and the limits of its answers. Whole pools are in `tests/identity/signed-claims.slow.test.ts`. */
import { type Alive, type Dead, type Endpoint, type Member, type MemberView, Rng } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import { encodeTags } from "@hearsay/serf";
import { beforeEach, expect, test } from "vitest";
import { Identity } from "./extension.ts";
import { decodeClaimMessage, encodeClaimMessage } from "./messages.ts";
import { type Claim, encodeClaim, type SignedClaim, signedBytes } from "./signed-claim.ts";
import type { SignedClaims } from "./signed-claims.ts";
import type { Signer } from "./signer.ts";
import type { TrustSettings } from "./trust.ts";
import type { IdentityEvent, IdentitySettings } from "./types.ts";

const keyOf = (name: string) => name.padEnd(43, "_");
/** Its signatures depend on the key and the bytes, and can be forged. */
const signatureOf = (key: string, bytes: Uint8Array) =>
  new Uint8Array(64).fill(bytes.reduce((sum, byte) => (sum * 31 + byte) % 251, key.charCodeAt(0)));
const signerOf = (name: string): Signer => ({
  publicKey: keyOf(name),
  start: 5,
  sign: (bytes) => signatureOf(keyOf(name), bytes),
  verify: (bytes, signature, key) => String(signature) === String(signatureOf(key, bytes)),
  hash: (bytes) => bytes,
  randomBytes: (length) => new Uint8Array(length).fill(1),
});
const endpoint: Endpoint = { address: "10.0.0.1", port: 7946 };
const viewOf = (name: string, state: MemberView["state"] = "alive", incarnation = 3): MemberView => ({
  name,
  addr: Uint8Array.of(10, 0, 0, 1),
  port: 7946,
  endpoint,
  meta: encodeTags({ hk: keyOf(name) }),
  vsn: Uint8Array.of(1, 5, 2, 2, 5, 5),
  incarnation,
  state,
  since: 0,
});

let members: Map<string, MemberView>;
let local: MemberView;
let isHealthy: boolean;
let sent: string[];
let initial: string[];

interface Observer {
  apply?(claim: Alive | Dead): void;
  onUnproven?(name: string, reason: string): void;
  retire?(name: string): void;
}

function claimsOf(settings: Partial<IdentitySettings> = {}, observer: Observer = {}): Identity {
  const { apply = () => {}, onUnproven, retire = () => {} } = observer;
  const member = (name: string) => members.get(name);
  const scope = {
    name: "me",
    now: 0,
    rootRng: new Rng(1),
    fittingBytes: 1300,
    zone: { version: 0, outside: 0, has: () => true },
    peers: { living: () => [...members.keys()] },
    isRunning: true,
    get isHealthy() {
      return isHealthy;
    },
    wallAt: () => 1000,
    serf: {
      swim: { local: () => local, member, members: () => [...members.values()] },
      member,
      members: () => initial.map((name) => ({ name, tags: { hk: keyOf(name) } })),
      applyProven: apply,
      reportObserved() {},
    },
    send: (_to: Endpoint, message: Uint8Array) => sent.push(decodeClaimMessage(message)!.type),
    emit: (event: IdentityEvent) => event.type === "claim-unproven" && onUnproven?.(event.name, event.reason),
    find: () => ({ replica: { retire } }),
  };
  const own = { signer: signerOf("me"), mode: "enforce", label: "" } as const;
  return new Identity(scope as unknown as ZoneScope, { ...own, ...settings });
}

/** The node starts with a list of these members. */
function adopt(claims: Identity, ...names: string[]): void {
  initial = names;
  claims.start(0, true);
}

beforeEach(() => {
  [members, local, isHealthy, sent] = [new Map(), viewOf("me"), true, []];
});

test("a node knows its own key, the listed keys, and the keys of its first members", () => {
  const claims = claimsOf({ trust: { keys: { listed: keyOf("listed") }, revoked: [keyOf("stolen")] } });
  adopt(claims, "a");
  expect(claims.trust.revoked()).toEqual([keyOf("stolen")]);
  expect(claims.trust.known()).toEqual([
    { name: "listed", key: keyOf("listed"), until: 0, isListed: true },
    { name: "me", key: keyOf("me"), until: 0, isListed: false },
    { name: "a", key: keyOf("a"), until: 0, isListed: false },
  ]);
});

test("a name is released if its key was learnt and its member is gone", () => {
  const claims = claimsOf({ trust: { keys: { listed: keyOf("listed") }, unsigned: ["serf"] } });
  adopt(claims, "a", "b", "c", "serf");
  members.set("a", viewOf("a")).set("b", viewOf("b", "suspect")).set("c", viewOf("c", "dead"));
  const names = ["listed", "unknown", "serf", "me", "a", "b", "c", "c"];
  expect(names.map((name) => claims.releaseName(name))).toEqual([
    "listed",
    "unknown",
    "unknown",
    "alive",
    "alive",
    "alive",
    "released",
    "unknown",
  ]);
});

test("a statement counts if the member's key has signed it for this pool", () => {
  const statement = Uint8Array.of(1, 2);
  const claims = claimsOf();
  adopt(claims, "a");
  const signature = claimsOf({ signer: signerOf("a") }).signStatement(statement);
  const foreign = claimsOf({ signer: signerOf("a"), label: "other" }).signStatement(statement);
  const isSigned = (name: string, by: Uint8Array, what = statement) => claims.hasSigned(name, what, by);
  expect([isSigned("a", signature), isSigned("a", foreign), isSigned("b", signature)]).toEqual([true, false, false]);
  expect(isSigned("a", signature, Uint8Array.of(1, 3))).toBe(false);
});

test("a change of this node is signed and spread once", () => {
  const claims = claimsOf();
  claims.review();
  expect(claims.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  members.set("a", viewOf("a"));
  const spreadAfter = (changes: Partial<MemberView>) => {
    sent = [];
    local = { ...local, ...changes };
    claims.review();
    for (let i = 0; i < 9 && claims.nextDeadline() < 1e9; i++) claims.handleTimeout(claims.nextDeadline());
    return sent.length;
  };
  expect([spreadAfter({}), spreadAfter({ incarnation: 4 }), spreadAfter({}), spreadAfter({ state: "left" })]).toEqual([
    0, 3, 0, 3,
  ]);
  expect([spreadAfter({ meta: encodeTags({}) }), spreadAfter({ addr: Uint8Array.of(1, 2, 3, 4) })]).toEqual([3, 3]);
});

test("questions about this node are answered while it is healthy, up to a limit", () => {
  const claims = claimsOf();
  const ask = (name: string) =>
    claims.handleMessage(encodeClaimMessage({ type: "challenge", nonce: new Uint8Array(16), name }), endpoint, "x");
  expect([ask("other"), sent]).toEqual([true, []]);
  isHealthy = false;
  ask("me");
  expect(sent).toEqual([]);
  isHealthy = true;
  for (let i = 0; i < 2100; i++) ask("me");
  expect([new Set(sent), sent.length, claims.drops().surplus]).toEqual([new Set(["answer"]), 2000, 100]);
  claims.onInput(1000, undefined);
  ask("me");
  expect(sent).toHaveLength(2001);
  expect(claims.handleMessage(Uint8Array.of(0xed, 99), endpoint, "x")).toBe(false);
});

test("after a member has proven one claim, the next one needs a proof, too", () => {
  const applied: string[] = [];
  const claims = claimsOf({}, { apply: ({ node }) => void applied.push(node) });
  const { addr, port, meta, vsn } = viewOf("a");
  const judge = (incarnation: number) =>
    claims.judgeAlive(
      { type: 4, node: "a", incarnation, addr, port, meta, vsn },
      members.get("a") as Member | undefined,
    );
  expect(judge(3)).toBe("refused");
  claims.handleTimeout(0);
  const nonce = new Uint8Array(16).fill(1);
  const body = encodeClaim({ ...viewOf("a"), kind: "alive", start: 5 } as Claim);
  const signature = signerOf("a").sign(signedBytes("", nonce, body));
  const claim = { ...viewOf("a"), kind: "alive", start: 5, body, signature } as unknown as SignedClaim;
  members.set("a", viewOf("a"));
  claims.handleMessage(encodeClaimMessage({ type: "answer", nonce, claim, ticket: new Uint8Array(0) }), endpoint, "a");
  expect([applied, judge(4)]).toEqual([["a"], "refused"]);
  expect([claims.hasProven({ name: "a", incarnation: 3 }), claims.hasProven({ name: "a", incarnation: 4 })]).toEqual([
    true,
    false,
  ]);
  // Gossip has half a second to bring the proof of a living member.
  claims.handleTimeout(250);
  expect(claims.nextDeadline()).toBe(500);
  claims.onReap("a");
  expect([claims.hasProven({ name: "a", incarnation: 3 }), claims.trust.keyOf("a")]).toEqual([false, undefined]);
});

/** The member "a" answers a question with its state at this incarnation. */
function answer(claims: SignedClaims, incarnation: number, nonceByte = 1): void {
  const nonce = new Uint8Array(16).fill(nonceByte);
  const state = { ...viewOf("a", "alive", incarnation), kind: "alive", start: 5 };
  const body = encodeClaim(state as Claim);
  const claim = {
    ...state,
    body,
    signature: signerOf("a").sign(signedBytes("", nonce, body)),
  } as unknown as SignedClaim;
  claims.handleMessage(encodeClaimMessage({ type: "answer", nonce, claim, ticket: new Uint8Array(0) }), endpoint, "a");
}

const hear = (claims: SignedClaims, incarnation: number) => {
  const { addr, port, meta, vsn } = viewOf("a");
  return claims.judgeAlive(
    { type: 4, node: "a", incarnation, addr, port, meta, vsn },
    members.get("a") as Member | undefined,
  );
};

test("only the answer to this node's own question proves a claim, and the member list takes it", () => {
  const log: string[] = [];
  const claims = claimsOf(
    {},
    {
      apply({ incarnation }) {
        log.push(`applies ${incarnation}, which is ${hear(claims, incarnation)}`);
        members.set("a", viewOf("a", "alive", incarnation));
      },
      onUnproven: (name, reason) => void log.push(`${name} ${reason}`),
    },
  );
  answer(claims, 3);
  hear(claims, 3);
  claims.handleTimeout(0);
  answer(claims, 3, 2);
  expect(log).toEqual([]);
  answer(claims, 3);
  answer(claims, 3);
  expect(log.splice(0)).toEqual(["applies 3, which is proven"]);
  // What is proven already is not asked again.
  claims.handleTimeout(250);
  hear(claims, 3);
  expect(claims.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  // The member answers that it has not made a claim.
  hear(claims, 9);
  claims.handleTimeout(500);
  answer(claims, 4);
  expect(log).toEqual(["a denied", "applies 4, which is proven"]);
});

/** Another member passes on a claim. */
function gossip(claims: SignedClaims, name: string, incarnation: number, signer = name, kind = "alive"): void {
  const state = { ...viewOf(name, "alive", incarnation), kind, start: 5 };
  const body = encodeClaim(state as Claim);
  const signature = signerOf(signer).sign(signedBytes("", new Uint8Array(16), body));
  const claim = { ...state, body, signature } as unknown as SignedClaim;
  claims.handleMessage(encodeClaimMessage({ type: "claims", claims: [claim] }), endpoint, "b");
}

test("a new claim of a living member counts if it has signed it, and is passed on", () => {
  const applied: string[] = [];
  const claims = claimsOf(
    { trust: { unsigned: ["serf"] } },
    { apply: ({ node, incarnation }) => void applied.push(`${node} ${incarnation}`) },
  );
  for (const name of ["a", "serf"]) members.set(name, viewOf(name));
  adopt(claims, "a");
  gossip(claims, "a", 4, "b");
  for (const name of ["me", "serf"]) gossip(claims, name, 4);
  expect([applied, claims.drops().invalid, claims.nextDeadline()]).toEqual([[], 1, Number.POSITIVE_INFINITY]);
  for (const incarnation of [5, 5, 4]) gossip(claims, "a", incarnation);
  claims.handleTimeout(0);
  expect([applied, sent]).toEqual([["a 5"], ["claims", "claims"]]);
});

test.each(["before", "after"])("a member that returns is asked for a proof if its signed leave arrives %s", (when) => {
  const claims = claimsOf({ mode: "observe" });
  members.set("a", viewOf("a"));
  adopt(claims, "a");
  if (when === "after") hear(claims, 4);
  gossip(claims, "a", 3, "a", "left");
  if (when === "before") hear(claims, 4);
  claims.handleTimeout(500);
  expect(sent).toContain("challenge");
});

test("an answer that a newer claim has overtaken changes nothing", () => {
  const log: string[] = [];
  const apply: Observer["apply"] = ({ incarnation }) => {
    log.push(`applies ${incarnation}`);
    members.set("a", viewOf("a", "alive", incarnation));
  };
  const claims = claimsOf({}, { apply, onUnproven: (_, reason) => void log.push(reason) });
  hear(claims, 3);
  claims.handleTimeout(0);
  answer(claims, 3);
  hear(claims, 9);
  claims.handleTimeout(500);
  gossip(claims, "a", 6);
  answer(claims, 5);
  expect([log, claims.hasProven({ name: "a", incarnation: 6 })]).toEqual([["applies 3", "applies 6"], true]);
});

test("a node asks a member that it meets for revocations, and again a second later", () => {
  members.set("a", viewOf("a"));
  const claims = claimsOf({ trust: { authority: keyOf("authority") } });
  claims.revocations.onPeer("a", 0);
  expect(sent).toEqual(["revocation-request"]);
  claims.handleTimeout(claims.nextDeadline());
  expect(sent).toEqual(["revocation-request", "revocation-request"]);
});

test("at most 2000 signatures are checked in a second", () => {
  const claims = claimsOf();
  adopt(claims, "a");
  const statement = Uint8Array.of(1);
  const signature = claimsOf({ signer: signerOf("a") }).signStatement(statement);
  const checked = Array.from({ length: 2100 }, () => claims.hasSigned("a", statement, signature));
  expect([checked.filter((isValid) => isValid).length, claims.drops().surplus]).toEqual([2000, 100]);
});

const listed = { keys: { a: keyOf("a") } };
const authority = keyOf("authority");
test.each<[string, Partial<TrustSettings>, Partial<TrustSettings>, string[]]>([
  ["is no longer listed", { ...listed, firstUse: false }, { keys: {} }, ["not-listed"]],
  ["is listed with another key", listed, { keys: { a: keyOf("b") } }, ["other-key"]],
  ["has a revoked key", listed, { revoked: [keyOf("a")] }, ["revoked"]],
  ["needs a listed key now", { unsigned: ["a"], firstUse: false }, { unsigned: [] }, ["not-listed"]],
  // Its next proof decides.
  ["needs a ticket now", { ...listed, authority }, { keys: {} }, []],
  ["needs any key now", { unsigned: ["a"] }, { unsigned: [] }, []],
])("new lists report the true cause for a member that %s", (_what, before, change, causes) => {
  const reported: string[] = [];
  const trust = { keys: {}, authority: undefined, firstUse: true, revoked: [], unsigned: [], ...before };
  const retired: string[] = [];
  const claims = claimsOf(
    { trust },
    { onUnproven: (_name, reason) => void reported.push(reason), retire: (name) => void retired.push(name) },
  );
  members.set("a", viewOf("a"));
  adopt(claims, "a");
  claims.setTrust({ ...trust, ...change });
  expect(retired).toEqual(["a"]);
  claims.handleTimeout(0);
  expect([reported, sent]).toEqual([causes, causes.length === 0 ? ["challenge"] : []]);
});
