/** Publications and withdrawals with and without `files.publishers`, also against members that write the keys themselves. */

import { createSigner, newKeyPair } from "@hearsay/features/identity/node/ed25519";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { expect, test } from "vitest";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import type { FileNetwork } from "./file-network.ts";
import { Publications } from "./publications.ts";

/** The shared keys of a pool, and the members that read them. */
class Pool {
  readonly keys = new Map<string, Uint8Array>();
  /** Times to live of keys, where they have one: ms. */
  readonly lives = new Map<string, number>();
  readonly time = new FakeTime();
  readonly members: Publications[] = [];

  join(name: string, signer: Signer, publishers?: readonly string[], time = this.time): Publications {
    const network: Partial<FileNetwork> = {
      name,
      time,
      published: () => Array.from(this.keys, ([key, value]) => ({ key, value })),
      publish: async (key, value, ttl) => {
        if (ttl !== undefined) this.lives.set(key, ttl);
        this.write(key, value);
      },
      unpublish: async (key) => this.write(key, undefined),
    };
    const member = new Publications(network as FileNetwork, publishers, signer);
    this.members.push(member);
    return member;
  }

  write(key: string, value: Uint8Array | undefined): void {
    const before = this.keys.get(key);
    if (value) this.keys.set(key, value);
    else this.keys.delete(key);
    if (before) for (const member of this.members) member.onReplaced({ key, value: before });
  }
}

const newSigner = () => createSigner(newKeyPair(), 1);
const content = (version: string, size = 1) => ({
  name: "app",
  version,
  size,
  chunkBytes: 2 ** 18,
  root: new Uint8Array(32),
});
const versions = (member: Publications) => member.list("app").map(({ version, size }) => `${version}/${size}`);

test("without publishers, any member can withdraw a file", async () => {
  const pool = new Pool();
  const [a, b] = [pool.join("a", newSigner()), pool.join("b", newSigner())];
  for (const version of ["1", "2"]) await a.publish(a.sign(content(version)));
  expect([versions(b), b.list().length]).toEqual([["1/1", "2/1"], 2]);
  await b.withdraw(b.list("app").slice(0, 1));
  expect([versions(a), versions(b)]).toEqual([["2/1"], ["2/1"]]);
  await a.publish(a.sign(content("1")));
  expect([versions(a), versions(b)]).toEqual([
    ["2/1", "1/1"],
    ["2/1", "1/1"],
  ]);
});

test("the version that was published last is the latest one, although its publisher's clock is slow", async () => {
  const pool = new Pool();
  const [a, slow] = [pool.join("a", newSigner()), pool.join("slow", newSigner(), undefined, new FakeTime())];
  pool.time.advance(3_600_000);
  for (const [member, version] of [
    [a, "1"],
    [slow, "2"],
  ] as const)
    await member.publish(member.sign(content(version)));
  const [first, second] = a.list("app").map(({ publishedAt }) => publishedAt);
  expect(second).toBeGreaterThan(first!);
});

test("with publishers, only their signature withdraws a file or replaces it", async () => {
  const pool = new Pool();
  const [owner, other] = [newSigner(), newSigner()];
  const a = pool.join("a", owner, [owner.publicKey]);
  const b = pool.join("b", other, [owner.publicKey]);
  await a.publish(a.sign(content("1")));
  const [key, old] = [...pool.keys][0]!;
  await expect(b.withdraw(b.list())).rejects.toMatchObject({ code: "NOT_PUBLISHER" });

  // A member that writes the keys itself.
  pool.write(key, undefined);
  expect([versions(a), versions(b)]).toEqual([["1/1"], ["1/1"]]);
  pool.time.advance(10_000);
  await Promise.resolve();
  expect(pool.keys.get(key)).toEqual(old);
  const outsider = pool.join("outsider", other);
  pool.write(key, undefined);
  await outsider.publish(outsider.sign(content("1", 666)));
  expect([versions(a), versions(b)]).toEqual([["1/1"], ["1/1"]]);

  pool.time.advance(10_000);
  await a.publish(a.sign(content("1", 2)));
  pool.write(key, old);
  expect([versions(a), versions(b)]).toEqual([["1/2"], ["1/2"]]);

  await a.withdraw(a.list());
  for (const step of ["withdrawn", "announced again", "without its withdrawal"]) {
    if (step !== "withdrawn") pool.write(key, old);
    if (step === "without its withdrawal")
      for (const one of [...pool.keys.keys()]) if (one !== key) pool.write(one, undefined);
    expect([versions(a), versions(b)], step).toEqual([[], []]);
  }
  pool.time.advance(10_000);
  await a.publish(a.sign(content("1", 3)));
  expect([versions(a), versions(b)]).toEqual([["1/3"], ["1/3"]]);

  // It would be announced again after the end of the node.
  pool.write(key, undefined);
  expect(pool.time.timers).toHaveLength(1);
  a.close();
  expect(pool.time.timers).toEqual([]);
});

test("a record at the place of another kind hides nothing", async () => {
  const pool = new Pool();
  const signer = newSigner();
  const [a, b] = [pool.join("a", signer, [signer.publicKey]), pool.join("b", signer, [signer.publicKey])];
  await a.publish(a.sign(content("1")));
  const [key, value] = [...pool.keys][0]!;
  pool.keys.clear();
  pool.keys.set(`${key}\0withdrawn`, value);
  pool.keys.set(`${key}x`, value);
  pool.keys.set(key, value);
  for (let i = 0; i < 2; i++) expect(b.list().map(({ version }) => version)).toEqual(["1"]);
});

test("many signatures are checked in steps", async () => {
  const pool = new Pool();
  const signer = newSigner();
  const a = pool.join("a", signer);
  for (let i = 0; i < 100; i++) await a.publish(a.sign(content(`${i}`)));
  let checks = 0;
  const verify = () => {
    checks++;
    pool.time.advance(1);
    return true;
  };
  const b = pool.join("b", { ...signer, verify });
  let pauses = 0;
  pool.time.afterInput = (turn) => {
    pauses++;
    expect(checks).toBeLessThanOrEqual(5 * pauses);
    queueMicrotask(turn);
  };
  await b.check();
  expect([checks, pauses]).toEqual([100, 20]);
  expect([b.list().length, checks]).toEqual([100, 100]);
});

test("the pool keeps a withdrawal for 30 days, and a publication without end", async () => {
  const pool = new Pool();
  const signer = newSigner();
  const a = pool.join("a", signer, [signer.publicKey]);
  await a.publish(a.sign(content("1")));
  expect(pool.lives.size).toBe(0);
  await a.withdraw(a.list());
  expect([...pool.lives.values()]).toEqual([30 * 24 * 3_600_000]);
});
