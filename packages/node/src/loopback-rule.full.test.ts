/** Nodes, raw pools, devices and bridges without a key. No test dials an address beyond loopback. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { createDevice, createMemberlist, createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { features } from "hearsay/features";
import { createNodeOn } from "hearsay/node";
import { createTestPool } from "hearsay/testing";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { closedAddress, freePort, loopback } from "../../../tests/loopback.ts";
import { needsIpv6 } from "../../../tests/needs.ts";
import { openBinding } from "./network/binding.ts";
import { checkStart } from "./options/check-start.ts";
import { type Platform, systemPlatform } from "./platform/platform.ts";
import { recordingLogger } from "./testing/recording-logger.ts";
import { temporaryHome } from "./testing/temporary-home.ts";
import { at, Nodes, variants } from "./testing/variants.ts";

const bind = `${loopback}:0`;
const key = Buffer.alloc(32, 1).toString("base64");
const remedies =
  /is not a loopback address, and no key is set; set a key .*, use a loopback address .*, or set insecure/;
const refusal = (option: string) => ({ code: "BAD_KEY", option, message: expect.stringMatching(remedies) });

/** The process warnings from now on. */
function recordWarnings(): string[] {
  const warnings: string[] = [];
  const spy = vi.spyOn(process, "emitWarning");
  spy.mockImplementation((message, options) => void warnings.push(`${options?.code} ${message}`));
  onTestFinished(() => spy.mockRestore());
  return warnings;
}

const knock = /^HEARSAY_SEED_MISMATCH a member has sent unencrypted messages.*the same key, or set insecure/;
const dropCount = (node: HearsayNode) => Object.values(node.stats().drops).reduce((sum, count) => sum + count, 0);

const zone = { bind, tags: { zone: "a" } };

test.each<[NodeOptions, string]>([
  [{}, "bind"],
  [{ isolate: true }, "bind"],
  [{ keys: [], insecure: false }, "bind"],
  [{ seeds: ["127.0.0.1"], lazySeeds: true }, "bind"],
  [{ bind: ":7946-7961" }, "bind"],
  [{ bind: "[::]:0" }, "bind"],
  [{ bind, advertise: "192.0.2.1" }, "advertise"],
  [{ ...zone, levels: { bind: "0.0.0.0:0" } }, "levels.bind"],
  [{ ...zone, levels: { advertise: "192.0.2.1" } }, "levels.advertise"],
])("createNode(%j) fails at %s, and makes no file", async (options, option) => {
  const home = temporaryHome();
  await expect(createNode(options)).rejects.toMatchObject(refusal(option));
  expect(readdirSync(home)).toEqual([]);
});

// `checkStart` opens no socket and resolves no name, so these addresses are not dialled even if the rule fails.
test.each<[NodeOptions, string]>([
  [{ bind, seeds: ["127.0.0.1", "192.0.2.1"] }, "seeds[1]"],
  [{ bind, seeds: ["[2001:db8::1]:7946"] }, "seeds[0]"],
  [{ bind, seeds: ["localhost.example"] }, "seeds[0]"],
  [{ bind, seeds: ["srv:_gossip._tcp.example"] }, "seeds[0]"],
  [{ ...zone, levels: { seeds: ["192.0.2.1"] } }, "levels.seeds[0]"],
  [{ bind: "127.example:0" }, "bind"],
])("the check of %j fails at %s", async (options, option) => {
  expect(await checkStart(options, features)).toMatchObject([refusal(option)]);
});

test("raw pools and devices follow the same rule", async () => {
  await expect(createMemberlist()).rejects.toMatchObject(refusal("bind"));
  await expect(createMemberlist({ bind, seeds: ["192.0.2.1"], lazySeeds: true })).rejects.toMatchObject(
    refusal("seeds[0]"),
  );
  await expect(createDevice({ seeds: ["127.0.0.1"], periodMs: 0, power: "battery" })).rejects.toMatchObject(
    refusal("bind"),
  );
  await expect(createDevice({ bind, seeds: ["192.0.2.1"], periodMs: 0, power: "battery" })).rejects.toMatchObject(
    refusal("seeds[0]"),
  );
});

test.each(["production", '"production" '])("NODE_ENV=%s demands a key or insecure, also on loopback", async (value) => {
  const home = temporaryHome();
  vi.stubEnv("NODE_ENV", value);
  const message = expect.stringMatching(/NODE_ENV is production; set a key .*, or set insecure/);
  const refused = { code: "BAD_KEY", option: "keys", message };
  const device = { seeds: [await closedAddress()], periodMs: 0, power: "battery" } as const;
  const starts = [createNode, createMemberlist, (options: object) => createDevice({ ...device, ...options })];
  for (const start of starts) {
    await expect(start({ bind })).rejects.toMatchObject(refused);
    for (const remedy of [{ keys: [key] }, { insecure: true }]) await (await start({ bind, ...remedy })).close();
  }
  expect(await checkStart({ bind }, features)).toMatchObject([refused]);
  await using pool = await createTestPool({ nodes: [{ devices: true }] });
  await pool.addDevice();
  expect(readdirSync(home)).toEqual([]);
});

test("a raw pool admits only its own account", async () => {
  temporaryHome();
  await using first = await createMemberlist({ name: "first", bind });
  const seeds = [`${loopback}:${first.port}`];
  await using own = await createMemberlist({ name: "own", bind });
  expect((await own.join(seeds)).contacted).toBe(1);
  temporaryHome();
  await using other = await createMemberlist({ name: "other", bind });
  expect((await other.join(seeds)).contacted).toBe(0);
});

test("a gateway answers only the devices of its account", async () => {
  temporaryHome();
  await using gateway = await createNode({ name: "gateway", bind, devices: true });
  const { logger, lines } = recordingLogger();
  const options = { bind, seeds: [at(gateway)], power: "battery", periodMs: 0, awakeMs: 2000, logger } as const;
  await using own = await createDevice(options);
  await own.wake();
  expect(own.stats().lastContact).toBeDefined();
  temporaryHome();
  await using other = await createDevice(options);
  await other.wake();
  expect(other.stats().lastContact).toBeUndefined();
  expect(lines.map(({ message }) => message).join("\n")).toMatch(/no gateway responded.*set insecure/);
});

test("the bridges of one account connect their zones", async () => {
  temporaryHome();
  const seed = `${loopback}:${await freePort()}`;
  await using a = await createNode({ ...zone, name: "a", levels: { bind: seed, seeds: [seed] } });
  await using b = await createNode({ bind, name: "b", tags: { zone: "b" }, levels: { bind, seeds: [seed] } });
  await expect.poll(async () => (await a.zones()).zones.length).toBe(2);
  expect(b.stats().encrypted).toBe(true);
});

test("a name is judged by its address when it is bound or dialled", async () => {
  temporaryHome();
  const resolving = (address: string): Platform => {
    const resolver = { addresses: async () => [address], services: async () => [] };
    return { ...systemPlatform(), resolver, bind: (settings) => openBinding(settings, resolver) };
  };
  await expect(createNodeOn(resolving("0.0.0.0"), { bind: "localhost:0" })).rejects.toThrow("it resolves to 0.0.0.0");
  await using seed = await createNode({ name: "seed", bind });
  await using node = await createNodeOn(resolving(loopback), { name: "node", bind });
  expect((await node.join([`seed.example:${seed.port}`])).contacted).toBe(1);
});

test("a test pool needs no file, and stays unencrypted", async () => {
  const home = temporaryHome();
  await using pool = await createTestPool({ nodes: [{ devices: true }, {}] });
  await pool.addDevice();
  expect(pool.nodes.map((node) => node.stats().encrypted)).toEqual([false, false]);
  expect(readdirSync(home)).toEqual([]);
});

describe.each(variants)("$where", (variant) => {
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());
  const skip = variant.missing;

  test.for(["localhost:0", "LOCALHOST:0", "[::ffff:127.0.0.1]:0"])("%s is loopback", { skip }, async (bind) => {
    temporaryHome();
    const [first] = await nodes.pool(["a", "b"], () => ({ bind }));
    expect(first.stats().encrypted).toBe(true);
  });

  test("::1 is loopback", { skip, ...needsIpv6 }, async () => {
    temporaryHome();
    const first = await nodes.start("a", { bind: "[::1]:0" });
    const second = await nodes.start("b", { bind: "[0:0:0:0:0:0:0:1]:0", seeds: [`[::1]:${first.port}`] });
    expect(second.members()).toHaveLength(2);
  });

  test("a key, a keyring file and insecure lift the rule, and need no secret", { skip }, async () => {
    const home = temporaryHome();
    const keyringFile = join(home, "keys.json");
    writeFileSync(keyringFile, JSON.stringify([key]));
    const encrypted = [];
    for (const options of [{ keys: [key] }, { keyringFile }, { keys: [key], insecure: true }, { insecure: true }])
      encrypted.push((await nodes.start("a", { ...options, advertise: "10.0.0.1" })).stats().encrypted);
    expect(encrypted).toEqual([true, true, true, false]);
    expect(readdirSync(home)).toEqual(["keys.json"]);
  });

  test("the options that accept plain messages do not open the account's pool", { skip }, async () => {
    temporaryHome();
    const own = await nodes.start("own", { verifyIncoming: false, verifyOutgoing: false });
    const stranger = await nodes.start("stranger", { insecure: true });
    expect((await stranger.join([at(own)])).contacted).toBe(0);
    expect(own.members()).toHaveLength(1);
  });

  // The wildcard is no loopback address, and a connection to it would stay on this machine.
  test("join and a seeds function dial only loopback", { skip }, async () => {
    temporaryHome();
    const warnings = recordWarnings();
    const seed = await nodes.start("seed", { bind: "127.0.0.1:0" });
    const beyond = `0.0.0.0:${seed.port}`;
    const node = await nodes.start("node", { seeds: () => [beyond] });
    expect(await node.join([beyond])).toEqual({
      contacted: 0,
      failures: [{ address: beyond, error: expect.stringMatching(remedies) }],
    });
    await expect.poll(() => warnings).toEqual([expect.stringMatching(remedies)]);
    expect(seed.members()).toHaveLength(1);
  });

  test.for<[string, NodeOptions]>([
    ["no key", { insecure: true }],
    ["a key", { keys: [key] }],
    ["the key of another account", {}],
  ])("a seed with %s causes a warning, also if another seed answers", { skip }, async ([, options]) => {
    temporaryHome();
    const stranger = await nodes.start("stranger", options);
    temporaryHome();
    const own = await nodes.start("own");
    const warnings = recordWarnings();
    await nodes.start("node", { seeds: [at(own), at(stranger)] });
    const warning = new RegExp(`^HEARSAY_SEED_MISMATCH the seed ${at(stranger)} .*the same key, or set insecure`);
    await expect.poll(() => warnings).toEqual([expect.stringMatching(warning)]);
    expect(stranger.members()).toHaveLength(1);
  });

  test("a node without seeds warns once of a member that joins unencrypted", { skip }, async () => {
    temporaryHome();
    const warnings = recordWarnings();
    const seed = await nodes.start("seed");
    const member = await nodes.start("member", { insecure: true });
    for (let i = 0; i < 2; i++) await member.join([at(seed)]);
    await expect.poll(() => seed.stats().drops["not-encrypted"]).toBeGreaterThanOrEqual(2);
    await expect.poll(() => warnings).toEqual([expect.stringMatching(knock)]);
  });

  test("a restarted member warns of the pings of its unencrypted pool", { skip }, async () => {
    temporaryHome();
    const config = { probeIntervalMs: 200, probeTimeoutMs: 80, suspicionMult: 30 };
    const [seed] = await nodes.pool(["seed", "member"], () => ({ insecure: true, config }));
    const bind = at(seed);
    await seed.close();
    const warnings = recordWarnings();
    await nodes.start("seed", { bind });
    await expect.poll(() => warnings).toEqual([expect.stringMatching(knock)]);
  });

  test("other programs and other projects cause no warning", { skip }, async () => {
    temporaryHome();
    const warnings = recordWarnings();
    const node = await nodes.start("node");
    for (const options of [{ insecure: true, label: "other" }, { keys: [key] }])
      await (await nodes.start("other", options)).join([at(node)]);
    const before = dropCount(node);
    const udp = createSocket("udp4");
    onTestFinished(() => void udp.close());
    // Each message type as the first byte, followed by bytes that no member sends. A user's packet, type 8, can have any bytes.
    const inputs = [0, 1, 2, 3, 4, 5, 6, 7, 9, 10, 11, 12, 13].map((type) =>
      Buffer.from([type, ...Array(40).fill(10)]),
    );
    for (const input of inputs) {
      udp.send(input, node.port, node.address);
      await once(connect(node.port, node.address).end(input).resume(), "close");
    }
    await expect.poll(() => dropCount(node)).toBeGreaterThanOrEqual(before + 2 * inputs.length);
    expect(warnings).toEqual([]);
  });

  test("the log names the remedy for a sender without the account's key", { skip }, async () => {
    temporaryHome();
    const { logger, lines } = recordingLogger();
    const own = await nodes.start("own", { logger });
    await (await nodes.start("stranger", { insecure: true })).join([at(own)]);
    await expect.poll(() => lines.map(({ message }) => message).join("\n")).toMatch(/dropped a message.*set insecure/);
  });

  test("the account's key is neither listed nor changed, so later processes still join", { skip }, async () => {
    temporaryHome();
    const [a] = await nodes.pool(["a", "b"]);
    const message = expect.stringContaining("uses its account's key");
    const refused = { ok: false, errors: 2, messages: { a: message, b: message } };
    const listed = await a.keys.list();
    expect(listed).toMatchObject(refused);
    expect([listed.keys, listed.primaryKeys]).toEqual([{}, {}]);
    for (const change of ["install", "use", "remove"] as const)
      expect(await a.keys[change](key)).toMatchObject(refused);
    expect((await (await nodes.start("later")).join([at(a)])).contacted).toBe(1);
  });
});
