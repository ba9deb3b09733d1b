/** Tests small parts of a node: members as programs see them, shared codecs and names, key operations, printing. */
import { inspect } from "node:util";
import { nodeIdentity } from "@hearsay/features/identity/node/node-identity";
import { capabilitiesOf, withCapabilities } from "@hearsay/mesh/peers/capabilities";
import { expect, test } from "vitest";
import { keyResult, poolKeys } from "./calls/pool-keys.ts";
import { Observable } from "./events/observable.ts";
import { memberFor } from "./members/member.ts";
import { poolSettings } from "./options/options.ts";
import { seededPlatform } from "./platform/platform.ts";
import { codecFor, freshRng, keyringOf, seenMembers, sharedNames } from "./platform/shared-parts.ts";
import { FakeTime } from "./testing/fake-time.ts";
import { WallClock } from "./time/wall-clock.ts";

const serfMember = (tags: Record<string, string>) =>
  ({
    name: "a",
    endpoint: { address: "10.0.0.1", port: 1 },
    port: 7,
    tags,
    status: "alive",
    state: "suspect",
    incarnation: 3,
    since: 500,
    vsn: [1, 5, 2, 2, 4, 3],
  }) as never;

test("a member as programs see it", () => {
  const clock = new WallClock(new FakeTime());
  expect(memberFor(serfMember({ role: "web" }), clock, { stopping: true })).toEqual({
    name: "a",
    address: "10.0.0.1",
    port: 7,
    tags: { role: "web" },
    reservedTags: {},
    capabilities: "",
    status: "alive",
    state: "suspect",
    incarnation: 3,
    since: new Date(500),
    stopping: true,
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 4,
    delegateCur: 3,
  });
  const plain = withCapabilities({ role: "web", hk: "mine" }, "sca");
  const signing = withCapabilities({ role: "web", hk: "KEY" }, "scaip");
  const [own, signed] = [plain, signing].map((tags) => memberFor(serfMember(tags), clock));
  expect([own!.tags, Object.keys(own!.reservedTags).length]).toEqual([{ role: "web", hk: "mine" }, 1]);
  expect([signed!.tags, signed!.reservedTags]).toEqual([{ role: "web" }, expect.objectContaining({ hk: "KEY" })]);
  expect(signed!.capabilities).toEqual(capabilitiesOf(signing));
});

test("nodes with the same settings and without keys share a codec", () => {
  const settings = (options: object = {}) => poolSettings({ name: "a", label: "shared", ...options }, []);
  const plain = codecFor(settings(), undefined);
  expect(codecFor(settings({ name: "b" }), undefined)).toBe(plain);
  expect(codecFor(settings({ label: "other" }), undefined)).not.toBe(plain);
  expect(codecFor(settings({ compression: false }), undefined)).not.toBe(plain);
  const keys = [new Uint8Array(16)];
  expect(codecFor(settings(), keyringOf(keys))).not.toBe(codecFor(settings(), keyringOf(keys)));
  expect(keyringOf([])).toBeUndefined();
  // A packet is 1,400 bytes, and may be 4 KiB larger for a single message.
  expect([0, 1024, 9000, 100_000].map((bytes) => codecFor(settings(), undefined, bytes).maxPacketBytes)).toEqual([
    5496, 5496, 10_024, 65_507,
  ]);
});

test("names, member records and random numbers", () => {
  const first = sharedNames();
  const tables = Array.from({ length: 1024 }, () => sharedNames());
  expect(new Set([first, ...tables]).size).toBe(2);
  const record = { name: "small-parts" } as never;
  seenMembers.set("small-parts", record);
  expect(seenMembers.get("small-parts")).toBe(record);
  expect(freshRng().uint32()).not.toBe(freshRng().uint32());
});

test("a simulated platform has the same random numbers for the same seed, and no DNS", async () => {
  const platform = (seed: number) => seededPlatform(seed);
  const numbers = (seed: number) => {
    const { newRng } = platform(seed);
    return [newRng().uint32(), newRng().uint32()];
  };
  expect(numbers(1)).toEqual(numbers(1));
  expect(new Set([...numbers(1), ...numbers(2)]).size).toBe(4);
  const { names, resolver } = platform(1);
  expect(names()).toBe(names());
  await expect(resolver.addresses("a", undefined)).rejects.toMatchObject({ code: "ENOTFOUND" });
  await expect(resolver.services("a", undefined)).rejects.toMatchObject({ code: "ENOTFOUND" });
});

test("key operations", async () => {
  const asked: unknown[] = [];
  const { signal } = new AbortController();
  const keys = poolKeys(async (...args) => {
    asked.push(args);
    return {} as never;
  });
  await keys.install("AAAA", { signal });
  await keys.use(Uint8Array.of(1));
  await keys.remove("AQ==", { scope: "all", force: true });
  await keys.list({ signal });
  await expect(keys.install("no key!")).rejects.toMatchObject({ code: "BAD_KEY", option: "key" });
  expect(asked).toEqual([
    ["install", new Uint8Array(3), "zone", false, signal],
    ["use", Uint8Array.of(1), "zone", false, undefined],
    ["remove", Uint8Array.of(1), "all", true, undefined],
    ["list", undefined, "zone", false, signal],
  ]);
  const counts = { nodes: 3, responses: 2, errors: 1, silent: new Set(["c"]), messages: new Map([["b", "odd"]]) };
  const maps = { keys: new Map([["K", 2]]), primaryKeys: new Map([["K", 1]]) };
  expect(keyResult({ ...counts, ...maps, error: "1/3 nodes reported failure" } as never)).toEqual({
    ok: false,
    error: "1/3 nodes reported failure",
    nodes: 3,
    responses: 2,
    errors: 1,
    silent: ["c"],
    messages: { b: "odd" },
    keys: { K: 2 },
    primaryKeys: { K: 1 },
  });
  expect(keyResult({ ...counts, ...maps, error: "" } as never).ok).toBe(true);
});

test("arguments of the calls about identities", async () => {
  const asked: unknown[] = [];
  const note = async (...args: unknown[]) => void asked.push(args);
  const identity = nodeIdentity({ show: note, revoke: note, forget: note } as never);
  await identity.forget("web-1");
  await identity.show();
  for (const call of [() => identity.forget(""), () => identity.forget(5 as never), () => identity.revoke("AAAA")]) {
    await expect(call()).rejects.toMatchObject({ code: "BAD_OPTION" });
  }
  expect(asked).toEqual([["web-1"], []]);
});

test("a node prints and serializes as a few fields", () => {
  class Example extends Observable<Record<string, never[]>, object> {
    readonly name = "a";
    readonly address = "10.0.0.1";
    readonly port = 7946;
    readonly secret = "secret";
    protected readonly kind = "Example";
    readonly kept: boolean[] = [];
    members = () => [1, 2];
    protected keepProcess(keeps: boolean): void {
      this.kept.push(keeps);
    }
  }
  const node = new Example();
  expect(inspect(node)).toBe("Example { name: 'a', address: '10.0.0.1', port: 7946, members: 2 }");
  expect(JSON.stringify(node)).toBe('{"name":"a","address":"10.0.0.1","port":7946}');
  expect([node.ref().unref(), node.kept]).toEqual([node, [true, false]]);
});
