/**
 * Roll-outs among members in virtual time, with all times that users can notice, recorded in `participants.txt`. After an intended
 * change, `npm test -- node/participants -u` writes the new text.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { rolloutPrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { realDisk } from "@hearsay/node/disk/disk";
import { Scheduler } from "@hearsay/node/time/scheduler";
import { afterAll, describe, expect, test } from "vitest";
import { turns } from "../../../../../node/src/testing/fake-machine.ts";
import { shareOf } from "../../protocol/share.ts";
import type { RolloutOptions, RolloutStartOptions } from "../model/rollout-api.ts";
import { changeRollout, startRollout } from "../operator.ts";
import { statusOf } from "../progress/status.ts";
import { FakeRecords, operatorOf } from "../testing/fake-records.ts";
import { RolloutParticipant } from "./participant.ts";

interface Behaviour {
  readonly version?: string;
  readonly apply?: (version: string, signal: AbortSignal) => unknown;
  readonly isHealthy?: (version: string) => boolean | Promise<boolean>;
  readonly mean?: (ms: number) => number | undefined;
  readonly stateFile?: string;
  /** Time at which the member has found its pool: ms. */
  readonly joinsAt?: number;
}

class Story {
  readonly pool = new FakeRecords();
  readonly lines: string[] = [];
  readonly #scheduler = new Scheduler(this.pool.time);
  readonly #parts = new Map<string, RolloutParticipant>();
  #startedAt = this.pool.time.now();

  constructor(title: string) {
    this.lines.push(`# ${title}`);
    this.pool.onChange = (key) => {
      for (const part of this.#parts.values()) part.changed(key);
      const mark = key.slice(rolloutPrefix.length).split("/")[2];
      if (mark !== undefined && !mark.startsWith("attempt-")) this.note(`mark ${mark}`);
    };
  }

  note(text: string): void {
    const seconds = ((this.pool.time.now() - this.#startedAt) / 1000).toFixed(1);
    this.lines.push(`${seconds.padStart(7)} ${text}`);
  }

  async add(
    name: string,
    { version = "1", apply, isHealthy, mean, stateFile, joinsAt = 0 }: Behaviour = {},
  ): Promise<RolloutParticipant> {
    const log = (level: string) => (_: object, text: string) => this.note(`${name} ${level}: ${text}`);
    const options: RolloutOptions = {
      version,
      apply: (wanted, { before, file, signal, timeoutMs }) => {
        this.note(`${name} applies ${wanted} in place of ${before}${file ? ` from ${file}` : ""}, limit ${timeoutMs}`);
        signal.addEventListener("abort", () => this.note(`${name}: ${wanted} is no longer wanted`));
        return apply?.(wanted, signal);
      },
      ...(isHealthy && { isHealthy: () => isHealthy(part.version) }),
    };
    const part: RolloutParticipant = new RolloutParticipant("app", options, {
      self: name,
      records: this.pool.join(name),
      stateFile,
      disk: realDisk,
      logger: { trace() {}, debug() {}, info: log("info"), warn: log("warn"), error: log("error") },
      meanOf: () => mean?.(this.pool.time.now() - this.#startedAt),
      scheduler: this.#scheduler,
      hasJoined: () => this.pool.time.now() - this.#startedAt >= joinsAt,
      fetch: async (wanted) => `/files/${wanted}`,
      clockRefusals: () => 0,
      onClose: () => this.#parts.delete(name),
    });
    this.#parts.set(name, part);
    await part.start();
    return part;
  }

  /** Ends the process of a member. */
  async crash(name: string): Promise<void> {
    this.#parts.get(name)!.close();
    this.pool.join(name, "failed");
    await turns();
  }

  async start(version: string, options: RolloutStartOptions = {}): Promise<void> {
    this.note(`start of ${version}`);
    await startRollout(operatorOf(this.pool.join("operator")), "app", version, {
      forMs: 10_000,
      stages: [0.4, 1],
      ...options,
    });
  }

  async change(change: "pause" | "resume" | "stop" | "back"): Promise<void> {
    await changeRollout(operatorOf(this.pool.join("operator")), "app", change, undefined);
  }

  async run(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds * 1000; passed += 250) {
      this.pool.time.advance(250);
      await turns();
    }
  }

  end(): string {
    const { phase, members, versions, problems } = statusOf(this.pool.join("operator"), "app")!;
    const { healthy, unhealthy, pending, failed } = members;
    const counts = `${healthy} healthy, ${unhealthy} unhealthy, ${pending} pending, ${failed} failed`;
    const each = versions.map((one) => `${one.members} on ${one.version}`).join(", ");
    this.note([phase, counts, each, ...problems.map(({ member, problem }) => `${member}: ${problem}`)].join("; "));
    for (const part of [...this.#parts.values()]) part.close();
    return this.lines.join("\n");
  }
}

const names = ["a", "b", "c"];

async function wellBehaved(): Promise<string> {
  const story = new Story("A good version");
  for (const name of names) await story.add(name, { isHealthy: () => true });
  await story.run(6);
  await story.start("2");
  await story.run(50);
  return story.end();
}

async function unhealthy(): Promise<string> {
  const story = new Story("An unhealthy version is rolled back");
  for (const name of names) await story.add(name, { isHealthy: (version) => version === "1" });
  await story.run(6);
  await story.start("2");
  await story.run(40);
  return story.end();
}

async function failing(): Promise<string> {
  const story = new Story("A member that cannot apply the version tries again");
  for (const name of names) {
    let left = 2;
    await story.add(name, {
      apply: () => {
        if (left-- > 0) throw new Error(`no space ${"x".repeat(300)}`);
      },
    });
  }
  await story.run(6);
  await story.start("2", { stages: [1], forMs: 600_000 });
  await story.run(220);
  return story.end().replaceAll(/x{10,}/g, (run) => `x×${run.length}`);
}

async function slow(): Promise<string> {
  const story = new Story("An installation takes too long, and ends later");
  const ends: (() => void)[] = [];
  await story.add("a", { apply: () => new Promise<void>((resolve) => ends.push(resolve)) });
  await story.run(6);
  await story.start("2", { stages: [1], applyTimeoutMs: 15_000, forMs: 60_000 });
  await story.run(30);
  ends[0]!();
  await story.run(5);
  return story.end();
}

async function silent(): Promise<string> {
  const story = new Story("A program that does not say whether it is healthy");
  await story.add("a", { isHealthy: () => new Promise(() => {}) });
  await story.run(6);
  await story.start("2", { stages: [1], forMs: 60_000 });
  await story.run(70);
  return story.end();
}

async function operated(): Promise<string> {
  const story = new Story("Pause, resume and back");
  for (const name of names) await story.add(name);
  await story.run(6);
  await story.start("2");
  await story.run(8);
  await story.change("pause");
  await story.run(20);
  await story.change("resume");
  await story.run(25);
  await story.change("back");
  await story.run(10);
  return story.end();
}

async function late(): Promise<string> {
  const story = new Story("A member that finds its pool later, and one that restarts with the old version");
  for (const name of names) await story.add(name, name === "c" ? { joinsAt: 20_000 } : {});
  await story.run(6);
  await story.start("2", { stages: [1], forMs: 30_000 });
  await story.run(10);
  await story.crash("a");
  await story.run(3);
  await story.add("a");
  await story.run(90);
  return story.end();
}

async function restarting(): Promise<string> {
  const story = new Story("A version that ends the process, which starts again with the old one");
  const crashes: string[] = [];
  const behaviour = (name: string): Behaviour => ({
    apply: () => {
      crashes.push(name);
      return new Promise(() => {});
    },
  });
  await story.add("a", behaviour("a"));
  await story.run(6);
  await story.start("2", { stages: [1], forMs: 600_000 });
  for (let i = 0; i < 3; i++) {
    while (crashes.length === 0) await story.run(1);
    await story.crash(crashes.pop()!);
    await story.add("a", behaviour("a"));
    await story.run(8);
  }
  return story.end();
}

async function limited(): Promise<string> {
  const story = new Story("The mean of an aggregate is too high");
  for (const name of names) await story.add(name, { mean: (ms) => (ms < 15_000 ? undefined : 0.95) });
  await story.run(6);
  await story.start("2", { aggregate: { name: "load", most: 0.9 } });
  await story.run(50);
  return story.end();
}

test("roll-outs in all their courses", async () => {
  const stories: string[] = [];
  for (const tell of [wellBehaved, unhealthy, failing, slow, silent, operated, late, restarting, limited]) {
    stories.push(await tell());
  }
  await expect(`${stories.join("\n\n")}\n`).toMatchFileSnapshot("participants.txt");
});

test("a part that is closed reports nothing more, and a signal closes it", async () => {
  const story = new Story("");
  const abort = new AbortController();
  const records = story.pool.join("a");
  const context = {
    self: "a",
    records,
    logger: undefined,
    stateFile: undefined,
    disk: realDisk,
    meanOf: () => undefined,
    hasJoined: () => true,
    scheduler: new Scheduler(story.pool.time),
    fetch: async () => "",
    clockRefusals: () => 0,
  };
  let closed = 0;
  const options = { version: "1", apply() {}, signal: abort.signal };
  const part = new RolloutParticipant("app", options, { ...context, onClose: () => void closed++ });
  await part.start();
  expect(records.participants("app")).toMatchObject([{ name: "a", report: { version: "1", health: "healthy" } }]);
  abort.abort();
  part.close();
  part[Symbol.dispose]();
  await turns();
  expect([closed, records.participants("app")]).toEqual([1, []]);
  expect([...story.pool.shared.keys()].filter((key) => key.startsWith(rolloutPrefix))).toEqual([]);

  const early = new RolloutParticipant("app", { version: "1", apply() {} }, { ...context, onClose: () => {} });
  const started = early.start();
  early.close();
  await started;
  await turns();
  expect(records.participants("app")).toEqual([]);
});

describe("in a pool that is too large for the attempts of all members", () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-attempts-"));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const stateFile = join(folder, "state");

  /** One of the last members restarts with the old version whenever it applies the new one. Resolves to the number of attempts in a minute. */
  async function attempts(behaviour: Behaviour): Promise<readonly [number, Story]> {
    const story = new Story("");
    const others = Array.from({ length: 1000 }, (_, i) => `member-${i}`);
    for (const name of others) await story.pool.join(name).report("app", { version: "1", health: "healthy" });
    await story.start("2", { stages: [1], forMs: 3_600_000 });
    const plan = story.pool.join("operator").rollout("app")!.plan;
    const last = others.find((name) => shareOf(plan.id, name) > 0.9)!;
    let ends = 0;
    const run = () => story.add(last, { ...behaviour, apply: () => new Promise(() => ends++) });
    await run();
    while (ends === 0) await story.run(1);
    for (let seconds = 0, seen = 0; seconds < 60; seconds++) {
      if (ends > seen) {
        seen = ends;
        await story.crash(last);
        await run();
      }
      await story.run(1);
    }
    return [ends, story];
  }

  test("a member with a state file remembers a failed attempt on its disk", async () => {
    const [count, story] = await attempts({ stateFile });
    expect(count).toBe(1);
    expect(story.lines.at(-1)).toMatch(/applying 2 has failed: the program restarted with version 1 instead$/);
    story.end();
  });

  test.each(["", "{}", '{"rollout":1,"attempt":{}}'])("a damaged file %j is replaced", async (text) => {
    writeFileSync(`${stateFile}.rollout-app`, text);
    const [count, story] = await attempts({ stateFile });
    expect(count).toBe(1);
    story.end();
  });

  test("a disk that cannot be written keeps no member from its version", async () => {
    const [count, story] = await attempts({ stateFile: join(folder, "missing", "state") });
    expect(count).toBeGreaterThan(1);
    expect(story.lines.join()).toContain("state.rollout-app cannot be written: the parent directory does not exist");
    story.end();
  });
});
