/** Stories of replicated data: the first fetch, the hand-over of a leave, and a member's own keys. */
import type { HearsayNode } from "hearsay";
import { expect } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";
import { ignore, inZone, plain, range, type Stage, type Story } from "./sweep.ts";

/** A link on which the data takes long enough for twelve distinct instants. */
const thin = { bytesPerSecond: 50_000 };

interface Data {
  readonly count: number;
  write(node: HearsayNode, item: number): Promise<unknown>;
  has(node: HearsayNode, item: number): boolean;
}

export const sharedKeys = (options?: { scope: "all" }): Data => ({
  count: 100,
  write: (node, item) => node.shared.set(`item/${item}`, valueFor(item, 1000), options),
  has: (node, item) => node.shared.get(`item/${item}`, options) !== undefined,
});

const counterOf = (node: HearsayNode, item: number) => node.counter(`customer/${item}/${"x".repeat(40)}`);
const counters: Data = {
  count: 1000,
  write: (node, item) => counterOf(node, item).add(1),
  has: (node, item) => Number(counterOf(node, item).value()) === 1,
};

export const fill = (stage: Stage, data: Data) => stage.all(range(data.count).map((i) => data.write(stage.node(0), i)));
export const countAt = (node: HearsayNode, data: Data) => range(data.count).filter((i) => data.has(node, i)).length;

/** docs/production/health-checks.md, "The start". The joiner becomes ready, with all the data unless a crash has destroyed some. */
const fetch = (holders: number, data: Data): Story => ({
  nodes: plain(holders),
  async begin(stage) {
    const { pool, restart } = stage;
    await fill(stage, data);
    await pool.advance("3s");
    if (restart.setUp === "state files") await pool.until(stage.node(0).saveState());
    for (const holder of range(holders)) pool.setLink(holder, thin);
    const joiner = await stage.add();
    let atReady: number | undefined;
    const ready = joiner.ready().then(() => {
      atReady = countAt(joiner, data);
    });
    ready.catch(ignore);
    return {
      lasts: () => atReady !== undefined,
      victim: () => 0,
      async check() {
        await pool.until(ready);
        const hasSurvived = holders > 1 || restart.setUp === "state files";
        const mayWarn = holders === 1 && stage.warningsOf(holders).includes("left before");
        if (hasSurvived && !mayWarn) expect(atReady).toBe(data.count);
        else if (restart.ending === "leave") expect(countAt(joiner, data)).toBe(data.count);
      },
    };
  },
});

/** The only holder leaves. Its heir ends with all the data, unless the leave has ended, with a warning, before the heir's return. */
function handOverTo(stage: Stage, data: Data) {
  const leaver = stage.node(0);
  let hasMetNewProcess = stage.restart.gapMs === 0 && stage.restart.ending !== "leave";
  leaver.on("member-restart", () => {
    hasMetNewProcess ||= leaver.member(leaver.name)!.status !== "left";
  });
  const leaving = leaver.leave();
  return {
    lasts: () => range(data.count).every((item) => data.has(stage.node(1), item)),
    victim: () => 1,
    async check() {
      await stage.pool.until(leaving);
      await stage.pool.advance("1s");
      const hasWarned = stage.warningsOf(0).includes("may be lost");
      if (hasMetNewProcess || !hasWarned) expect(countAt(stage.node(1), data)).toBe(data.count);
    },
  };
}

const handOver = (data: Data): Story => ({
  nodes: plain(1),
  async begin(stage) {
    await fill(stage, data);
    stage.pool.setLink(0, thin);
    const heir = await stage.add();
    await stage.pool.until(() => stage.node(0).member(heir.name) !== undefined);
    return handOverTo(stage, data);
  },
});

const wideHandOver: Story = {
  nodes: ["eu", "us"].map(inZone),
  async begin(stage) {
    const data = sharedKeys({ scope: "all" });
    await stage.pool.advance("10s");
    stage.pool.setLink(0, thin);
    await fill(stage, data);
    return handOverTo(stage, data);
  },
};

/** docs/guides/members.md, "Restarts": the keys and tags of the old process are gone, its counts remain, and each peer emits one event. */
const ownKeys: Story = {
  nodes: plain(4),
  async begin(stage) {
    const { pool } = stage;
    const [old, ...peers] = pool.nodes as [HearsayNode, ...HearsayNode[]];
    await pool.until(old.counter("total").add(5));
    await pool.advance("2s");
    const restarts: string[] = [];
    for (const peer of peers) peer.on("member-restart", () => restarts.push(peer.name));
    let writes = 0;
    const stop = stage.every(100, () => {
      old.state.set(`old/${writes++ % 5}`, writes).catch(ignore);
      old.setTags({ writes: `${writes}` }).catch(ignore);
    });
    return {
      lasts: 1200,
      victim: () => 0,
      onStop: stop,
      onStart: (node) => stage.all<unknown>([node.state.set("new", 1), node.counter("total").add(2)]),
      async check() {
        await pool.advance("5s");
        expect(restarts.sort()).toEqual(peers.map(({ name }) => name));
        for (const peer of peers) {
          const { status, tags } = peer.member(old.name)!;
          const keys = peer.state.of(old.name).entries();
          const total = Number(peer.counter("total").value());
          expect([status, tags.writes, keys, total]).toEqual(["alive", undefined, [{ key: "new", value: 1 }], 7]);
        }
      },
    };
  },
};

export const dataStories = {
  "the only source of a joiner": fetch(1, sharedKeys()),
  "one of two sources of keys": fetch(2, sharedKeys()),
  "one of two sources of counters": fetch(2, counters),
  "the heir of keys": handOver(sharedKeys()),
  "the heir of counters": handOver(counters),
  "the heir in another zone": wideHandOver,
  "the writer of own keys and tags": ownKeys,
};
