/** Stories of files, roll-outs and devices. */
import type { HearsayNode, RolloutOptions } from "hearsay";
import { waitForRollout } from "hearsay/app";
import { expect } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";
import { ignore, plain, range, type Stage, type Story } from "./sweep.ts";

const files = { files: { folder: "/data/files" } };

async function publish(stage: Stage, version: string, bytes: number): Promise<Uint8Array> {
  const content = new Uint8Array(valueFor(Number(version), bytes));
  stage.pool.disk(0).write("/build/app", content);
  await stage.pool.until(stage.node(0).publishFile("/build/app", { version }));
  await stage.pool.advance("1s");
  return content;
}

/** The only source of a file restarts with its folder. The download ends within seconds. */
const download: Story = {
  nodes: [files, files],
  async begin(stage) {
    const { pool } = stage;
    const content = await publish(stage, "1", 300_000);
    pool.setLink(0, { bytesPerSecond: 300_000 });
    let isFetched = false;
    const fetched = stage.node(1).fetchFile("app");
    fetched.then(() => (isFetched = true), ignore);
    return {
      lasts: () => isFetched,
      victim: () => 0,
      async check() {
        const { path } = await pool.until(fetched, "8s");
        expect(Buffer.compare(pool.disk(1).read(path!)!, content)).toBe(0);
      },
    };
  },
};

/** A member or device whose installed version outlasts its process. */
class Machine {
  /** The first version, and each version that `apply` has installed. */
  readonly versions = ["1"];
  readonly part: RolloutOptions = {
    version: () => this.versions.at(-1)!,
    apply: (version) => void this.versions.push(version),
    isHealthy: () => this.versions.at(-1) !== "bad",
  };
}

/** Member 0 starts a roll-out. A good version reaches each member once. A bad version reaches only the canary, which rolls back. */
const rollout = (version: "2" | "bad", role: "operator" | "canary"): Story => ({
  nodes: plain(5),
  async begin(stage) {
    const { pool } = stage;
    const machines = range(4).map(() => new Machine());
    const takePart = (node: HearsayNode) => {
      const machine = machines[pool.nodes.indexOf(node) - 1];
      return machine && pool.until(node.rollout("app", machine.part));
    };
    for (const node of pool.nodes) await takePart(node);
    await pool.advance("2s");
    // A canary that is down for a whole stage counts as unhealthy.
    await pool.until(stage.node(0).rollouts.start("app", version, { stages: [0.01, 1], forMs: 5000 }));
    await pool.until(() => machines.some(({ versions }) => versions.length > 1));
    const canary = machines.findIndex(({ versions }) => versions.length > 1);
    return {
      lasts: 8000,
      victim: () => (role === "canary" ? canary + 1 : 0),
      onStart: takePart,
      async check() {
        const { phase } = await pool.until(waitForRollout(stage.node(0), "app"));
        // A new process applies nothing in its first five seconds.
        await pool.advance("6s");
        const expected = (i: number) => (version === "2" ? ["1", "2"] : i === canary ? ["1", "bad", "1"] : ["1"]);
        expect(machines.map(({ versions }) => versions)).toEqual(range(4).map(expected));
        expect(phase).toBe(version === "2" ? "complete" : "back");
      },
    };
  },
});

/** Member 0 publishes an image, and two gateways serve it. Each device installs the image once. */
const firmware = (victim: number): Story => ({
  nodes: [files, { ...files, devices: true }, { ...files, devices: true }],
  async begin(stage) {
    const { pool } = stage;
    const machines = range(3).map(() => new Machine());
    for (const [i, { part }] of machines.entries()) {
      const sleep = { periodMs: 5000, awakeMs: 2500, power: "battery" } as const;
      await pool.addDevice({ name: `meter-${i}`, ...sleep, ...files, rollouts: { app: part } });
    }
    await pool.advance("6s");
    await publish(stage, "2", 50_000);
    for (const index of range(3)) pool.setLink(index, { bytesPerSecond: 100_000 });
    await pool.until(
      stage.node(0).rollouts.start("app", "2", { stages: [0.01, 1], forMs: 20_000, atLeast: 1, requireFiles: false }),
    );
    await pool.advance(500);
    return {
      lasts: () => machines.every(({ versions }) => versions.length > 1),
      victim: () => victim,
      async check() {
        const { phase } = await pool.until(waitForRollout(stage.node(0), "app"), "2m");
        expect([phase, ...machines.map(({ versions }) => versions)]).toEqual([
          "complete",
          ...range(3).map(() => ["1", "2"]),
        ]);
      },
    };
  },
});

export const fleetStories = {
  "the source of a download": download,
  "the operator of a roll-out": rollout("2", "operator"),
  "the canary of a good version": rollout("2", "canary"),
  "the canary of a bad version": rollout("bad", "canary"),
  "the publisher of an image for devices": firmware(0),
  "a gateway in a roll-out to devices": firmware(1),
};
