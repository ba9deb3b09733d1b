/** A running zone joins a federation: its members get the option `levels` one at a time. */
import type { HearsayNode, Logger } from "hearsay";
import { expect, test } from "vitest";
import type { TestNodeOptions } from "../../packages/hearsay/src/test-pool/api.ts";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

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

test("a zone gets levels member by member, and one member loses them again", async () => {
  const lines: string[] = [];
  const options = { logger: loggerTo(lines) };
  const plain = (name: string): TestNodeOptions => ({ name, tags: { zone: "eu" }, ...options });
  const withLevels = (name: string, zone = "eu"): TestNodeOptions => ({ name, tags: { zone }, levels: {}, ...options });
  const pool = await createTestPool({
    nodes: [withLevels("far-0", "us"), withLevels("far-1", "us"), ...["a", "b", "c"].map(plain)],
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
  /** Puts a member with other options into the place of one. */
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
    await replace(index, withLevels(`new-${index}`));
    await check(`step ${index}`);
  }
  await replace(0, plain("plain-again"));
  await check("way back");
  expect(failed).toEqual(["a", "b", "c", "new-0"]);
  // Apart from the members that were stopped, and their addresses.
  expect(lines.filter((line) => !/member-failed: |seed .* (did not answer|cannot be reached)/.test(line))).toEqual([]);
});
