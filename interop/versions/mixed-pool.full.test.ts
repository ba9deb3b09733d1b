/**
 * Members of the last release and of the current version in one encrypted pool, as agents and as library nodes. Tags, events, queries,
 * keys and counters must work between them. Then a pool of old agents is upgraded one by one, with the files that they have written.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { VERSION } from "@hearsay/node/api/version";
import { createNode } from "hearsay";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { buildTimeoutMs, lastRelease, released, releasedLibrary } from "../../scripts/released.mjs";
import { type Agent, mendedMs, Pool, runCli, waitFor } from "../harness.ts";
import { agentParticipant, answeringFlags, nodeParticipant, type Participant } from "../participant.ts";

const first = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const second = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const third = "8PHy8/T19vf4+fr7/P3+/wABAgMEBQYHCAkKCwwNDg8=";

/** Waits until `read` returns `expected` for every participant. */
async function everywhere<T>(at: readonly Participant[], read: (one: Participant) => Promise<T>, expected: T) {
  const views = new Map<string, T>();
  const wrong = () => [...views].filter(([, view]) => JSON.stringify(view) !== JSON.stringify(expected));
  await waitFor(
    async () => {
      for (const one of at) views.set(one.name, await read(one));
      return wrong().length === 0;
    },
    mendedMs,
    () => `expected ${JSON.stringify(expected)}, not ${JSON.stringify(wrong())}`,
  );
}

const statuses = async (of: Participant) =>
  [...(await of.members())].map(([name, { status }]) => `${name} ${status}`).sort();
const all = (of: readonly Participant[], status = "alive") => of.map(({ name }) => `${name} ${status}`);

beforeAll(() => released(), buildTimeoutMs);

describe("members of the last release and of the current version", () => {
  const pool = new Pool("versions");
  let seed: Agent;
  let old: Participant[];
  let today: Participant[];
  const everyone = () => [...old, ...today];

  beforeAll(async () => {
    const checkout = await released();
    const library = await releasedLibrary();
    seed = await pool.hearsay({ checkout, encrypt: first, flags: answeringFlags });
    const options = { join: seed, encrypt: first, flags: answeringFlags };
    const node = () => {
      const { name, address } = pool.place("node");
      return { name, bind: `${address}:7946`, seeds: [seed.gossip], keys: [first] };
    };
    old = [
      await agentParticipant(seed),
      await agentParticipant(await pool.hearsay({ ...options, checkout })),
      nodeParticipant(await library.createNode(node())),
    ];
    today = [
      await agentParticipant(await pool.hearsay(options)),
      await agentParticipant(await pool.hearsay(options)),
      nodeParticipant(await createNode(node())),
    ];
  });
  afterAll(async () => {
    for (const one of everyone()) await one.close();
    await pool[Symbol.asyncDispose]();
  });

  it("see each other, and each other's tags", async () => {
    await everywhere(everyone(), statuses, all(everyone()).sort());
    for (const one of everyone()) await one.setTag("note", one.name);
    const notes = async (of: Participant) => {
      const members = await of.members();
      return everyone().map(({ name }) => members.get(name)?.tags.note);
    };
    await everywhere(
      everyone(),
      notes,
      everyone().map(({ name }) => name),
    );
  });

  it("report their versions to the command in docs/production/upgrading.md", async () => {
    const text = await runCli("hearsay", ["status", `-rpc-addr=${seed.rpc}`, "-format=json"]);
    const members: { name: string; version: string }[] = JSON.parse(text).members;
    const expected = [
      ...old.map(({ name }) => [name, lastRelease.version]),
      ...today.map(({ name }) => [name, VERSION]),
    ];
    expect(members.map(({ name, version }) => [name, version]).sort()).toEqual(expected.sort());
  });

  it("deliver each other's user events once", async () => {
    const names = everyone().map((_, i) => `event-${i}`);
    for (const [i, one] of everyone().entries()) await one.sendEvent(names[i]!);
    await everywhere(everyone(), async (one) => [...one.events()].sort(), names.sort());
  });

  it("answer each other's queries", async () => {
    const names = everyone()
      .map(({ name }) => name)
      .sort();
    for (const one of everyone()) expect(await one.queryLoad(), one.name).toEqual(names);
  });

  it("replicate each other's keys and counters", async () => {
    for (const one of everyone()) {
      await one.set("own", { by: one.name }, false);
      await one.set(`shared-${one.name}`, one.name, true);
      await one.add("visits", 7);
    }
    const large = "x".repeat(20_000);
    await old[0]!.set("large-old", large, true);
    await today[0]!.set("large-new", large, true);
    const view = async (of: Participant) => ({
      own: await Promise.all(everyone().map(({ name }) => of.get("own", name))),
      shared: await Promise.all(everyone().map(({ name }) => of.get(`shared-${name}`))),
      large: [await of.get("large-old"), await of.get("large-new")].map((value) => value === large),
      visits: await of.counter("visits"),
    });
    await everywhere(everyone(), view, {
      own: everyone().map(({ name }) => ({ by: name })),
      shared: everyone().map(({ name }) => name),
      large: [true, true],
      visits: 7 * everyone().length,
    });
  });

  it("rotate the pool's encryption keys, from either version", async () => {
    await old[1]!.rotateKey(second);
    await today[1]!.rotateKey(third);
    await today[0]!.add("visits", 1);
    await everywhere(everyone(), (one) => one.counter("visits"), 7 * everyone().length + 1);
  });

  it("distinguish a leave from a crash", async () => {
    const left = [old.pop()!, today.pop()!];
    for (const one of left) await one.leave();
    const failed = [old.pop()!, today.pop()!];
    for (const one of failed) await one.close();
    const expected = [...all(everyone()), ...all(left, "left"), ...all(failed, "failed")].sort();
    await everywhere(everyone(), statuses, expected);
  });
});

it("three agents of the last release, upgraded one by one, keep names, members, shared keys and counters", async () => {
  const checkout = await released();
  const directory = await mkdtemp(join(tmpdir(), "hearsay-versions-"));
  await using pool = new Pool("upgrade");
  const places = [1, 2, 3].map(() => pool.place("m"));
  const start = async (i: number, more: object) => {
    const { name, address } = places[i]!;
    const files = [`-snapshot=${directory}/${name}.snapshot`, `-state-file=${directory}/${name}.state`];
    return pool.hearsay({ name, address, flags: [...files, "-rejoin"], ...more });
  };
  try {
    const agents: Agent[] = [await start(0, { checkout })];
    for (const i of [1, 2]) agents.push(await start(i, { checkout, join: agents[0]! }));
    const participants = await Promise.all(agents.map(agentParticipant));
    await everywhere(participants, statuses, all(participants).sort());
    for (const [i, one] of participants.entries()) {
      await one.set(`from-${i}`, i, true);
      await one.add("visits", 1);
    }
    let visits = 3;
    await everywhere(participants, (one) => one.counter("visits"), visits);

    for (const i of [0, 1, 2]) {
      await agents[i]!.terminate();
      agents[i] = await start(i, {});
      participants[i] = await agentParticipant(agents[i]!);
      await participants[i]!.add("visits", 1);
      visits++;
      await everywhere(participants, statuses, all(participants).sort());
      const view = async (of: Participant) => [
        await of.counter("visits"),
        ...(await Promise.all([0, 1, 2].map((key) => of.get(`from-${key}`)))),
      ];
      await everywhere(participants, view, [visits, 0, 1, 2]);
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
});
