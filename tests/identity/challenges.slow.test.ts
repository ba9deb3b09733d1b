/** Answers of wrong processes to the question whether a member is alive (`SignedClaims`). */
import { type Alive, type Endpoint, type Member, type MemberView, Rng } from "@hearsay/core";
import { encodeTags } from "@hearsay/serf";
import { beforeEach, expect, it } from "vitest";
import { decodeClaimMessage, encodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import {
  encodeClaim,
  type SignedClaim,
  signedBytes,
} from "../../packages/features/src/identity/protocol/signed-claim.ts";
import { SignedClaims } from "../../packages/features/src/identity/protocol/signed-claims.ts";
import type { ZoneScope } from "../../packages/mesh/src/model/extension.ts";
import { withCapabilities } from "../../packages/mesh/src/peers/capabilities.ts";
import { keyPairOf, signerOf } from "../identities.ts";

const endpointOf = (n: number): Endpoint => ({ address: `10.0.0.${n}`, port: 7946 });

function viewOf(name: string, n: number, keySeed = name): MemberView {
  const meta = encodeTags(withCapabilities({ hk: keyPairOf(keySeed).publicKey }, "scaipqkht"));
  const vsn = Uint8Array.of(1, 5, 2, 2, 5, 5);
  const addr = Uint8Array.of(10, 0, 0, n);
  return { name, addr, port: 7946, endpoint: endpointOf(n), meta, vsn, incarnation: 3, state: "alive", since: 0 };
}

const applied: string[] = [];
const asked: { to: string; nonce: Uint8Array }[] = [];
let claims: SignedClaims;

beforeEach(() => {
  applied.length = 0;
  asked.length = 0;
  const trust = { keys: { a: keyPairOf("a").publicKey } };
  const member = () => undefined;
  const scope = {
    name: "me",
    rootRng: new Rng(1),
    fittingBytes: 1300,
    zone: { version: 0, outside: 0, has: () => true },
    peers: { living: () => [] },
    wallAt: () => 0,
    serf: { swim: { member }, member, applyProven: (claim: Alive) => applied.push(claim.node) },
    send(to: Endpoint, bytes: Uint8Array) {
      const message = decodeClaimMessage(bytes);
      if (message?.type === "challenge") asked.push({ to: to.address, nonce: message.nonce });
    },
    emit() {},
  };
  const settings = { mode: "enforce", label: "", signer: signerOf("me", 1), trust } as const;
  claims = new SignedClaims(scope as unknown as ZoneScope, settings);
});

/** An unsigned alive message: the name, and the address at which it is claimed. */
function claim(name: string, n: number, keySeed = name): void {
  const { addr, port, meta, vsn, incarnation } = viewOf(name, n, keySeed);
  const verdict = claims.judgeAlive(
    { type: 4, node: name, addr, port, meta, vsn, incarnation },
    undefined as Member | undefined,
  );
  expect(verdict).toBe("refused");
  claims.handleTimeout(0);
}

function answer(name: string, n: number, keySeed: string, nonce: Uint8Array): void {
  const fields = { ...viewOf(name, n, keySeed), kind: "alive", start: 1 } as const;
  const body = encodeClaim(fields);
  const signature = signerOf(keySeed, 1).sign(signedBytes("", nonce, body));
  const signed: SignedClaim = { ...fields, body, signature };
  claims.handleMessage(
    encodeClaimMessage({ type: "answer", nonce, claim: signed, ticket: new Uint8Array(0) }),
    endpointOf(n),
    name,
  );
}

it("a false claimant that answers first does not keep the member out", () => {
  claim("a", 9, "liar");
  claim("a", 2);
  expect(asked.map(({ to }) => to)).toEqual(["10.0.0.9", "10.0.0.2"]);
  const { nonce } = asked[0]!;
  answer("a", 9, "liar", nonce);
  expect(applied).toEqual([]);
  answer("a", 2, "a", nonce);
  expect(applied).toEqual(["a"]);
});

it("an answer to another question proves nothing", () => {
  claim("a", 2);
  const { nonce } = asked[0]!;
  for (const i of nonce.keys()) {
    const other = nonce.with(i, nonce[i]! ^ 1);
    answer("a", 2, "a", other);
  }
  expect(applied).toEqual([]);
});

it("an answer counts once", () => {
  claim("a", 2);
  for (let i = 0; i < 2; i++) answer("a", 2, "a", asked[0]!.nonce);
  expect(applied).toEqual(["a"]);
});

it("a member that makes claims about invented names does not keep others from being asked", () => {
  for (let second = 0; second < 2; second++) {
    const now = second * 1000;
    claims.onInput(now, endpointOf(7));
    for (let i = 0; i < 1100; i++) {
      const { addr, port, meta, vsn, incarnation } = viewOf("a", 9);
      const node = `invented ${second} ${i}`;
      claims.judgeAlive({ type: 4, node, addr, port, meta, vsn, incarnation }, undefined);
    }
    claims.handleTimeout(now);
  }
  asked.length = 0;
  claims.onInput(1000, endpointOf(8));
  const { addr, port, meta, vsn, incarnation } = viewOf("b", 2);
  claims.judgeAlive({ type: 4, node: "b", addr, port, meta, vsn, incarnation }, undefined);
  claims.handleTimeout(1000);
  expect(asked.map(({ to }) => to)).toContain("10.0.0.2");
});
