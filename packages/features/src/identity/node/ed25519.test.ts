import { createPrivateKey, type KeyObject } from "node:crypto";
import { expect, test, vi } from "vitest";
import { createSigner, isKeyPair, newKeyPair } from "./ed25519.ts";

test("a new key pair signs and verifies", () => {
  const pair = newKeyPair();
  expect(isKeyPair(pair)).toBe(true);
  const signer = createSigner(pair, 1);
  const bytes = Uint8Array.of(1, 2, 3);
  expect(signer.verify(bytes, signer.sign(bytes), pair.publicKey)).toBe(true);
  expect(signer.verify(bytes, signer.sign(bytes), newKeyPair().publicKey)).toBe(false);
});

test("making a key pair calls no export() of a key object, which can deadlock Node.js 20", () => {
  const { publicKey: x, privateKey: d } = newKeyPair();
  const key = createPrivateKey({ key: { kty: "OKP", crv: "Ed25519", x, d }, format: "jwk" });
  const exported = vi.spyOn(Object.getPrototypeOf(key) as KeyObject, "export");
  newKeyPair();
  const calls = exported.mock.calls.length;
  key.export({ format: "jwk" });
  const callsWithOwn = exported.mock.calls.length;
  exported.mockRestore();
  expect([calls, callsWithOwn]).toEqual([0, 1]);
});
