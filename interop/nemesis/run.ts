/** Runs a fault test: five members make calls of all data features through a deploy and a storm of faults, until the pool has healed. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { NodeOptions } from "hearsay";
import { build } from "rolldown";
import { Network } from "../network.ts";
import {
  DOCUMENT_TAGS,
  hasStateFile,
  NAMES,
  now,
  OLD_NAME,
  type Plan,
  type Recorder,
  readEvents,
  recorderOf,
  retainedBy,
} from "./events.ts";
import { runFaults, type Storm } from "./faults.ts";
import { History } from "./history.ts";
import type { Command } from "./member.ts";
import { Member } from "./members.ts";
import { Random } from "./random.ts";
import { violationsOf } from "./verdict.ts";

/** Time for the members to find each other, and at the end to agree: ms. */
const PATIENCE_MS = 120_000;

export interface Places {
  /** An empty folder for the history and the members' files. */
  readonly folder: string;
  /** The built checkout of this version. */
  readonly root: string;
  /** The built checkout of the last release, for the variant `old`. */
  readonly old?: string | undefined;
}

export async function runNemesis(plan: Plan, places: Places): Promise<History> {
  const program = join(places.folder, "member.mjs");
  // Node.js 20 does not run TypeScript.
  await build({ input: join(places.root, "interop/nemesis/member.ts"), platform: "node", output: { file: program } });
  const network = new Network(NAMES.length);
  return await new Run(plan, places, network, program).play().finally(() => network[Symbol.asyncDispose]());
}

class Run {
  readonly #plan: Plan;
  readonly #places: Places;
  readonly #network: Network;
  readonly #record: Recorder;
  readonly #members: readonly Member[];
  readonly #scale: number;
  /** The pool's encryption key. Undefined: the pool has none. */
  #key: string | undefined;
  #isDeploying = false;

  constructor(plan: Plan, places: Places, network: Network, program: string) {
    this.#plan = plan;
    this.#places = places;
    this.#network = network;
    this.#record = recorderOf(places.folder, "runner");
    this.#scale = Math.min(1, plan.seconds / 120);
    this.#key = plan.variant === "encrypted" || plan.variant === "signed" ? newKey() : undefined;
    this.#members = NAMES.map((name, i) => {
      const isOld = plan.variant === "old" && name === OLD_NAME;
      const options = { ...this.#optionsOf(name, i), insecure: true };
      if (options.keyringFile) writeFileSync(options.keyringFile, JSON.stringify([this.#key]), { mode: 0o600 });
      const jobOf = (process: string) => ({
        ...places,
        plan,
        process,
        checkout: isOld ? places.old! : places.root,
        options,
        isDeploying: this.#isDeploying,
      });
      return new Member(name, network.hosts[i]!, program, jobOf, this.#record);
    });
  }

  async play(): Promise<History> {
    const killAll = () => {
      for (const member of this.#members) member.signal("SIGKILL");
    };
    process.on("exit", killAll);
    try {
      this.#record({ type: "plan", plan: this.#plan });
      for (const member of this.#members) member.start();
      if (!(await this.#untilAllSeeAll()))
        throw new Error(`the members have formed no pool; see ${this.#places.folder}`);
      await sleep(12_000 * this.#scale);
      await this.#askAll({ do: "measure" });
      await this.#deploy();
      await this.#storm();
      return await this.#heal();
    } finally {
      process.off("exit", killAll);
      this.#record({ type: "phase", phase: "over" });
      await Promise.all(this.#members.map((member) => member.stop("kill")));
    }
  }

  #optionsOf(name: string, i: number): NodeOptions {
    const { variant } = this.#plan;
    const file = (kind: string) => join(this.#places.folder, `${name}.${kind}`);
    const addresses = this.#network.hosts.map(({ address }) => `${address}:7946`);
    return {
      name,
      bind: addresses[i]!,
      seeds: addresses,
      tags: DOCUMENT_TAGS,
      channels: { maxMessages: retainedBy(this.#plan) },
      ...(hasStateFile(name) && { stateFile: file("state") }),
      ...(this.#key && { keyringFile: file("keys") }),
      ...(variant === "isolate" && { isolate: true }),
      ...(variant === "grace" && { hostGraceMs: 500 }),
      ...(variant === "signed" && { signedClaims: "enforce", identityFile: file("identity") }),
    };
  }

  /** Members leave and start again in turn, while clients that the rate limit has blocked keep trying. */
  async #deploy(): Promise<void> {
    await this.#members[0]!.ask({ do: "block" });
    this.#record({ type: "phase", phase: "deploy" });
    await this.#setDeploying(true);
    const leavers = this.#members.slice(this.#scale < 1 ? -2 : 1);
    for (const leaver of leavers) {
      const others = this.#members.filter((member) => member !== leaver);
      const bursts = others.map((member) => member.ask({ do: "burst", leaver: leaver.name }));
      await sleep(200);
      await Promise.all([leaver.stop("leave"), ...bursts]);
      leaver.start();
      await this.#untilAllSeeAll();
      await sleep(1500);
    }
    await this.#setDeploying(false);
    // The last calls of the deploy must not meet a fault.
    await sleep(1000);
  }

  async #setDeploying(isDeploying: boolean): Promise<void> {
    this.#isDeploying = isDeploying;
    await this.#askAll({ do: "deploying", isDeploying });
  }

  async #storm(): Promise<void> {
    const end = now() + this.#plan.seconds * 1000;
    const storm: Storm = {
      plan: this.#plan,
      members: this.#members,
      network: this.#network,
      record: this.#record,
      scale: this.#scale,
      isOver: () => now() >= end,
      wait: (ms) => sleep(Math.max(0, Math.min(ms, end - now() + 1))),
    };
    this.#record({ type: "phase", phase: "storm" });
    await Promise.all([runFaults(storm), this.#rotateKeys(storm), storm.wait(end - now())]);
  }

  /** Repeats each step of a rotation until all members have confirmed it. */
  async #rotateKeys({ isOver, wait }: Storm): Promise<void> {
    const random = new Random(`${this.#plan.seed} keys`);
    while (this.#key) {
      const key = newKey();
      const steps: Command[] = [
        { do: "install", key },
        { do: "use", key },
        { do: "remove", key: this.#key },
      ];
      for (const step of steps) {
        do {
          await wait(500);
          if (isOver()) return;
        } while (!(await random.pick(this.#members).ask(step, 6000)));
      }
      this.#key = key;
      this.#record({ type: "key-rotated" });
      await wait(5000);
    }
  }

  /** Waits until the promises that hold eventually do so, or the patience ends. */
  async #heal(): Promise<History> {
    this.#record({ type: "phase", phase: "calm" });
    await Promise.all([this.#untilAllSeeAll(), sleep(45_000 * this.#scale)]);
    this.#record({ type: "phase", phase: "settled" });
    await sleep(Math.max(5000, 12_000 * this.#scale));
    await this.#askAll({ do: "rest" });
    this.#record({ type: "phase", phase: "rest" });
    for (const end = now() + PATIENCE_MS; ; ) {
      await sleep(2000 + (now() - (end - PATIENCE_MS)) / 2);
      await this.#askAll({ do: "measure" });
      await this.#askAll({ do: "view" });
      const history = new History(readEvents(this.#places.folder));
      if (now() > end || violationsOf(history).every(({ holds }) => holds !== "eventually")) return history;
    }
  }

  async #askAll(command: Command): Promise<boolean> {
    return (await Promise.all(this.#members.map((member) => member.ask(command)))).every(Boolean);
  }

  async #untilAllSeeAll(): Promise<boolean> {
    for (const end = now() + PATIENCE_MS; now() < end; await sleep(250))
      if (await this.#askAll({ do: "sees-all" })) return true;
    return false;
  }
}

const newKey = () => randomBytes(32).toString("base64");
