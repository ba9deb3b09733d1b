/**
 * Ten processes publish 200 messages a second in one channel, on a network that loses one packet in a hundred and is split for eight
 * seconds. Two of them are killed and started again. Every message arrives at every process once and in order.
 */
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { canNetns, launch, mendedMs, sleep, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";

const program = fileURLToPath(new URL("./talking.mjs", import.meta.url));
const count = 10;

interface Received {
  readonly from: string;
  readonly value: number;
  readonly missed: number;
}

class Talker {
  readonly name: string;
  readonly #host: Host;
  readonly #arguments: string;
  readonly #received: string;
  readonly #called: string;
  readonly #published: string;
  /** Messages whose `publish` had not resolved when their process was killed. They may be lost, and may count as missed. */
  readonly unfinished = new Set<number>();
  #child: ChildProcess | undefined;

  constructor(host: Host, name: string, folder: string, seed: Host) {
    this.#host = host;
    this.name = name;
    this.#received = join(folder, `${name}.received`);
    this.#called = join(folder, `${name}.called`);
    this.#published = join(folder, `${name}.published`);
    for (const file of [this.#received, this.#called, this.#published]) writeFileSync(file, "");
    const seeds = host === seed ? [] : [`${seed.address}:7946`];
    const options = { name, bind: `${host.address}:7946`, seeds };
    const files = { received: this.#received, called: this.#called, published: this.#published };
    this.#arguments = JSON.stringify({ options, ...files, everyMs: (count * 1000) / 200 });
  }

  async start(): Promise<void> {
    const child = launch([...this.#host.enter, process.execPath, program, this.#arguments]);
    this.#child = child;
    child.stderr!.on("data", (text: Buffer) => process.stderr.write(`${this.name}: ${text}`));
    await new Promise<void>((resolve, reject) => {
      child.stdout!.once("data", () => resolve());
      child.once("close", (code) => reject(new Error(`${this.name} ended at start with ${code}`)));
    });
  }

  tell(command: "publish" | "pause"): void {
    this.#child!.stdin!.write(`${command}\n`);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("close", resolve));
    child.kill("SIGKILL");
    await gone;
  }

  /** Kills the process while it publishes, and starts it again. */
  async restart(): Promise<void> {
    await this.kill();
    for (const number of this.waiting()) this.unfinished.add(number);
    await this.start();
    this.tell("publish");
  }

  /** The messages whose `publish` should still resolve. */
  waiting(): number[] {
    const published = new Set(numbersIn(this.#published));
    return this.sent().filter((number) => !published.has(number));
  }

  /** The messages that must arrive. */
  sent(): number[] {
    return numbersIn(this.#called).filter((number) => !this.unfinished.has(number));
  }

  received(): Received[] {
    return linesIn(this.#received).map((line) => JSON.parse(line) as Received);
  }
}

function linesIn(file: string): string[] {
  return readFileSync(file, "utf8").split("\n").slice(0, -1);
}

function numbersIn(file: string): number[] {
  return linesIn(file).map(Number);
}

/** Waits until every process has published this number of messages, however slow the machine is. */
async function allSent(talkers: readonly Talker[], count: number): Promise<void> {
  await waitFor(() => talkers.every((talker) => talker.sent().length >= count), mendedMs);
}

/** Waits until every process has received all messages that were published until now. */
async function allHave(talkers: readonly Talker[]): Promise<void> {
  const sent = talkers.flatMap((sender) => sender.sent().map((value) => `${sender.name} ${value}`));
  const missing = () =>
    talkers.flatMap((reader) => {
      const has = new Set(reader.received().map(({ from, value }) => `${from} ${value}`));
      return sent.filter((message) => !has.has(message)).map((message) => `${reader.name} lacks ${message}`);
    });
  await waitFor(
    () => missing().length === 0,
    mendedMs,
    () => missing().slice(0, 10).join(", "),
  );
}

describe.skipIf(!canNetns)("a channel", () => {
  it("loses, repeats and reorders nothing", async () => {
    await using network = new Network(count);
    const folder = mkdtempSync(join(tmpdir(), "hearsay-channels-"));
    const talkers = network.hosts.map((host, i) => new Talker(host, `t${i}`, folder, network.hosts[0]!));
    try {
      network.loseOneIn(100);
      for (const talker of talkers) await talker.start();
      for (const talker of talkers) talker.tell("publish");
      await allSent(talkers, 10);
      network.partition(network.hosts.slice(0, 4), network.hosts.slice(4));
      await sleep(8000);
      await allSent(talkers, 30);
      network.heal();
      network.loseOneIn(100);
      await allHave(talkers);
      for (const talker of talkers.slice(-2)) {
        const before = talker.sent().length;
        await talker.restart();
        await allSent([talker], before + 10);
      }
      for (const talker of talkers) talker.tell("pause");
      await allHave(talkers);
      await waitFor(() => talkers.every((talker) => talker.waiting().length === 0), mendedMs);

      for (const reader of talkers) {
        const received = reader.received();
        for (const { name, unfinished } of talkers) {
          const messages = received.filter(({ from }) => from === name);
          const values = messages.map(({ value }) => value);
          expect(values).toEqual([...new Set(values)].sort((a, b) => a - b));
          const lost = [...unfinished].filter((value) => !values.includes(value));
          const missed = messages.reduce((sum, message) => sum + message.missed, 0);
          expect(missed, `${reader.name} of ${name}`).toBeLessThanOrEqual(lost.length);
        }
      }
    } finally {
      for (const talker of talkers) await talker.kill();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
