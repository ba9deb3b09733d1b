import { createPrivateKey, type KeyObject } from "node:crypto";
import { expect, test, vi } from "vitest";
import { createSigner, isKeyPair, newKeyPair } from "./ed25519.ts";

vi.mock("node:crypto", async (original) => {
  const crypto = await original<typeof import("node:crypto")>();
  return { ...crypto, createPrivateKey: vi.fn(crypto.createPrivateKey) };
});

test("a new key pair signs and verifies", () => {
  const pair = newKeyPair();
  expect(isKeyPair(pair)).toBe(true);
  const signer = createSigner(pair, 1);
  const bytes = Uint8Array.of(1, 2, 3);
  expect(signer.verify(bytes, signer.sign(bytes), pair.publicKey)).toBe(true);
  expect(signer.verify(bytes, signer.sign(bytes), newKeyPair().publicKey)).toBe(false);
});

// Node.js 20 deadlocks if the garbage collector frees the job that generated a key during `export()` of that key.
test("making a key pair exports no key that a job has generated", () => {
  const { publicKey: x, privateKey: d } = newKeyPair();
  const key = createPrivateKey({ key: { kty: "OKP", crv: "Ed25519", x, d }, format: "jwk" });
  const exported = vi.spyOn(Object.getPrototypeOf(key) as KeyObject, "export");
  vi.mocked(createPrivateKey).mockClear();
  newKeyPair();
  const keys = [...exported.mock.contexts];
  exported.mockRestore();
  expect(keys).toHaveLength(1);
  expect(keys[0]).toBe(vi.mocked(createPrivateKey).mock.results[0]!.value);
});
