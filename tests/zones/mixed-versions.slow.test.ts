/**
 * Zones with members of different versions. A member stands for one of an older version if its tags leave no space for the letters of
 * later capabilities: the others then send it only what that version knows. `interop/versions/zones.test.ts` has members that really
 * are older.
 */
import { capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import { encodeTags } from "@hearsay/serf";
import { announcedTags } from "@hearsay/sim/pools/hearsay-machine";
import type { HearsayNode, Logger } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { BridgeRole } from "../../packages/fleet/src/levels/protocol/bridge-role.ts";
import { rankOf } from "../../packages/fleet/src/levels/protocol/ranking.ts";
import type { TestNodeOptions } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { CapablePeers } from "../../packages/mesh/src/peers/capable-peers.ts";

/** Capabilities of the first release, of the first version with levels, and of the first one with all data of other zones. */
const [firstRelease, firstLevels, allData] = ["sca", "scalb", "scalbgue"];

/** Tags of a member of the zone that announces only these capabilities. */
function tagsOf(zone: string, letters: string) {
  for (let length = 512; length > 0; length--) {
    const tags = { zone, note: "x".repeat(length) };
    const all = announcedTags(tags, { hasLevels: letters.includes("l") });
    if (isShort(all) && capabilitiesOf(all) === letters) return tags;
  }
  throw new Error(`no tags announce ${letters}`);
}

function isShort(tags: Record<string, string>): boolean {
  try {
    return encodeTags(tags).length > 0;
  } catch {
    return false;
  }
}

/** Warnings and errors of all nodes. */
function loggerTo(lines: string[]): Logger {
  const ignore = () => {};
  const note = (_: object, text: string) => void lines.push(text);
  return { trace: ignore, debug: ignore, info: ignore, warn: note, error: note };
}

/** Reasons for which a node has refused input. Data and heartbeats can reach a new member before it knows their owner. */
function dropsOf(node: HearsayNode): string[] {
  return Object.keys(node.stats().drops).filter(
    (reason) => !["state: beat-unknown", "state: unknown-owner"].includes(reason),
  );
}

test("a zone is upgraded from the first release member by member, and back", async () => {
  const lines: string[] = [];
  const options = { logger: loggerTo(lines) };
  const old = (name: string): TestNodeOptions => ({ name, tags: tagsOf("eu", firstRelease), ...options });
  const today = (name: string, zone = "eu"): TestNodeOptions => ({ name, tags: { zone }, levels: {}, ...options });
  const pool = await createTestPool({
    nodes: [today("far-0", "us"), today("far-1", "us"), ...["a", "b", "c"].map(old)],
  });
  const seen = new Map<string, string[]>();
  const failed: string[] = [];
  const watch = (node: HearsayNode) => {
    seen.set(node.name, []);
    node.on("user-event", ({ name }) => seen.get(node.name)!.push(name));
    node.on("query", (query) => void query.respond(node.name));
  };
  for (const node of pool.nodes) watch(node);
  const far = pool.nodes[1]!;
  far.on("remote-failed", ({ name }) => failed.push(name));
  let zone = pool.nodes.slice(2);

  const check = async (round: string) => {
    const everyone = [...pool.nodes.slice(0, 2), ...zone];
    const near = zone.find(({ name }) => name.startsWith("new"))!;
    await pool.advance("10s");
    // A message can overtake the news of its sender's join (docs/reference/warnings.md#drop-reasons), but only until the pool has converged.
    const strangers = () => everyone.map((node) => node.stats().drops["extension-stranger"]);
    const atStart = strangers();
    await far.userEvent(`${round} from far`, "", { scope: "all" });
    await near.userEvent(`${round} from near`, "", { scope: "all" });
    const answers: string[] = [];
    const call = far.query("who", "", { scope: "all", timeout: 5000 });
    const reading = (async () => {
      for await (const { from } of call) answers.push(from);
    })();
    for (const node of zone) {
      await node.shared.set(`${round} ${node.name}`, 1);
      node.counter("visits").add(1);
    }
    await pool.until(reading);
    await pool.advance("5s");
    const events = [`${round} from far`, `${round} from near`];
    for (const { name } of everyone)
      expect(
        seen
          .get(name)!
          .filter((event) => event.startsWith(round))
          .sort(),
        name,
      ).toEqual(events);
    expect(answers.sort()).toEqual(
      [...pool.nodes.slice(0, 2).map(({ name }) => name), ...zone.map(({ name }) => `${name}.eu`)].sort(),
    );
    for (const node of zone) expect(node.shared.entries(round).length, node.name).toBe(zone.length);
    expect(new Set(zone.map((node) => node.counter("visits").value())).size).toBe(1);
    const { memberCount, bridges } = await pool.nodes[0]!.zones();
    expect(memberCount).toBe(everyone.length);
    expect(bridges.filter(({ name }) => !/^(new|far)/.test(name))).toEqual([]);
    expect(strangers()).toEqual(atStart);
    for (const node of everyone)
      expect(
        dropsOf(node).filter((reason) => reason !== "extension-stranger"),
        node.name,
      ).toEqual([]);
  };
  /** Puts a member of another version into the place of one. */
  const replace = async (index: number, next: TestNodeOptions) => {
    const before = zone[index]!;
    pool.crash(pool.nodes.indexOf(before));
    const node = await pool.add(next);
    watch(node);
    zone = zone.map((one) => (one === before ? node : one));
    const { address, port } = zone[(index + 1) % zone.length]!.local();
    await pool.until(node.join([`${address}:${port}`]));
  };

  for (const index of [0, 1, 2]) {
    await replace(index, today(`new-${index}`));
    await check(`upgrade ${index}`);
  }
  await replace(0, old("old-again"));
  await check("way back");
  expect(failed).toEqual(["a", "b", "c", "new-0"]);
  // Apart from the members that were stopped, and their addresses.
  expect(lines.filter((line) => !/member-failed: |seed .* (did not answer|cannot be reached)/.test(line))).toEqual([]);
});

test.each([
  ["the first one with levels", []],
  // They know all data, but not that the first of them has to be a bridge in such a zone.
  ["that one and a later one", ["m", "n"]],
])("members reach the data of all zones although the zone has bridges of an older version: %s", async (_, later) => {
  const options = { levels: { bridges: 2 } };
  const old = ["a", "b", "c", "d"];
  // In the pool of the bridges, their tags are short.
  const { set } = CapablePeers.prototype;
  onTestFinished(() => void (CapablePeers.prototype.set = set));
  CapablePeers.prototype.set = function (peer) {
    return set.call(this, /^[a-d]\.eu$/.test(peer.name) ? { ...peer, can: firstLevels } : peer);
  };
  // The later ones come before those of today in the order of the zone.
  const today = ["x", "y", "z", "w", "v", "u"].filter((name) => rankOf(name, later, 0) === later.length).slice(0, 2);
  const { review } = BridgeRole.prototype;
  onTestFinished(() => void (BridgeRole.prototype.review = review));
  BridgeRole.prototype.review = function (others, now, upToDate) {
    const isLater = today.every((name) => others.includes(name)) && !later.every((name) => others.includes(name));
    return review.call(this, others, now, isLater ? others : upToDate);
  };
  const pool = await createTestPool({
    nodes: [
      ...old.map((name) => ({ name, tags: tagsOf("eu", firstLevels), ...options })),
      { name: "oldest", tags: tagsOf("eu", firstRelease) },
      ...later.map((name) => ({ name, tags: tagsOf("eu", allData), ...options })),
      ...today.map((name) => ({ name, tags: { zone: "eu" }, ...options })),
      { name: "far", tags: { zone: "us" }, ...options },
    ],
  });
  await pool.advance("20s");
  // During the start, a member can write to another one before gossip has made the sender known there.
  const strangers = () => pool.nodes.map((node) => node.stats().drops["extension-stranger"]);
  const atStart = strangers();
  const [near, distant] = pool.nodes.slice(-2) as [HearsayNode, HearsayNode];
  const all = { scope: "all" } as const;
  const messages = near.channel("news", all).subscribe();
  await pool.until(messages.ready);
  await pool.until(distant.channel("news", all).publish("hello"));
  expect((await pool.until(messages.next())).value).toMatchObject({ from: "far.us", value: "hello" });
  await distant.shared.set("version", 2, all);
  near.counter("visits", all).add(3);
  await pool.until(() => near.shared.get("version", all) === 2 && Number(distant.counter("visits", all).value()) === 3);
  expect(strangers()).toEqual(atStart);
  expect(pool.nodes.flatMap(dropsOf).filter((reason) => reason !== "extension-stranger")).toEqual([]);
});
