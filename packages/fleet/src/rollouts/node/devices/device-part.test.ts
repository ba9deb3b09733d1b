/**
 * What a device does about the orders of its gateway, with all times and log lines, recorded in `device-part.txt`. After an intended
 * change, `npm test -- device-part -u` writes the new text.
 */

import { expect, test } from "vitest";
import { turns } from "../../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../../node/src/testing/fake-time.ts";
import { decodeDeviceReport, encodeDeviceOrder } from "../../protocol/device-messages.ts";
import type { DeviceState } from "../../protocol/device-part.ts";
import { plainDevice } from "../testing/fake-records.ts";
import { DeviceRollouts } from "./device-rollouts.ts";

interface Behaviour {
  readonly apply?: (version: string) => unknown;
  readonly isHealthy?: () => boolean | Promise<boolean>;
  /** The version that the gateway names in its answers. Undefined: it does not answer. */
  readonly answer?: (reports: number) => string | undefined;
  readonly isFile?: boolean;
  readonly fetch?: () => Promise<string>;
  readonly save?: () => Promise<void>;
}

class Story {
  readonly lines: string[] = [];
  readonly #time = new FakeTime();
  readonly #behaviour: Behaviour;
  readonly #abort = new AbortController();
  #device!: DeviceRollouts;
  #reports = 0;
  #saved: DeviceState | undefined;

  constructor(title: string, behaviour: Behaviour) {
    this.lines.push(`# ${title}`);
    this.#behaviour = behaviour;
  }

  note(text: string): void {
    this.lines.push(`${((this.#time.now() - 1000) / 1000).toFixed(1).padStart(7)} ${text}`);
  }

  /** Starts the device with the version that is installed. */
  async start(version: string): Promise<void> {
    const { apply, fetch, isHealthy, save } = this.#behaviour;
    const log = (level: string) => (_: object, text: string) => this.note(`${level}: ${text}`);
    const part = {
      version,
      apply: (wanted: string, { before, file, timeoutMs }: { before: string; file?: string; timeoutMs: number }) => {
        this.note(`applies ${wanted} in place of ${before}${file ? ` from ${file}` : ""}, limit ${timeoutMs}`);
        return apply?.(wanted);
      },
      ...(isHealthy && { isHealthy }),
    };
    this.#device = await DeviceRollouts.open({ app: part } as never, {
      periodMs: 60_000,
      time: this.#time,
      ...plainDevice(this.#time),
      logger: { trace() {}, debug() {}, info: log("info"), warn: log("warn"), error: log("error") },
      files: {
        load: async () => this.#saved,
        save: async (_, state) => {
          await save?.();
          this.#saved = state;
        },
      },
      fetch: fetch ?? (async (name, wanted) => `/files/${name}-${wanted}`),
    });
    this.#show();
  }

  #show(): void {
    const { report } = decodeDeviceReport(this.#device.report())!;
    const { version, target, health, problem } = report!;
    this.note(`reports ${version}${target ? `, target ${target}` : ""}, ${health}${problem ? `: ${problem}` : ""}`);
  }

  /** Ends the device. Its work must not go on for long. */
  async close(): Promise<void> {
    this.#abort.abort();
    await turns();
    this.#time.advance(1000);
    await turns();
    this.note(`has ended, with ${this.#time.timers.length} timers`);
  }

  /** One wake-up with these orders. Runs for the given time, although the work may take longer. */
  async wake(version: string | undefined, seconds = 1): Promise<void> {
    const { answer = () => version, isFile = false } = this.#behaviour;
    const order = (wanted: string | undefined) =>
      encodeDeviceOrder({
        id: "r",
        isRunning: true,
        isNew: wanted === "2",
        isFile,
        timeoutMs: 20_000,
        ...(wanted === undefined ? {} : { version: wanted }),
      });
    const exchange = async (bytes: Uint8Array) => {
      const { report } = decodeDeviceReport(bytes)!;
      const wanted = answer(++this.#reports);
      this.note(`tells the gateway: ${report!.version}, target ${report!.target}, ${report!.health}`);
      return wanted === undefined ? undefined : order(wanted);
    };
    const done = this.#device.onOrders(order(version), { exchange, signal: this.#abort.signal });
    let isDone = false;
    void done.then(() => {
      isDone = true;
    });
    for (let passed = 0; passed < seconds * 1000; passed += 250) {
      await turns();
      this.#time.advance(250);
    }
    await turns();
    this.note(isDone ? "is done" : "goes on");
    this.#show();
  }
}

const stories: readonly (readonly [title: string, behaviour: Behaviour, act: (story: Story) => Promise<void>])[] = [
  ["A version without a check", {}, (story) => story.wake("2")],
  ["A file, with a check that succeeds later", fileStory(), (story) => story.wake("2", 6)],
  ["An unhealthy version", { isHealthy: () => false }, (story) => story.wake("2", 25)],
  ["A check that does not answer", { isHealthy: () => new Promise(() => {}) }, (story) => story.wake("2", 112)],
  ["No gateway answers", { answer: () => undefined }, (story) => story.wake("2")],
  ["The version is no longer wanted", { answer: () => "1" }, (story) => story.wake("2")],
  [
    "An installation that fails",
    {
      apply: () => {
        throw new Error("no space");
      },
    },
    async (story) => {
      for (let i = 0; i < 9; i++) await story.wake("2", 0.25);
    },
  ],
  [
    "An installation that takes too long",
    { apply: () => new Promise(() => {}) },
    async (story) => {
      await story.wake("2", 21);
      await story.wake("2");
    },
  ],
  [
    "A version that restarts the device",
    { apply: () => new Promise(() => {}) },
    async (story) => {
      await story.wake("2");
      await story.start("2");
      await story.wake("2");
    },
  ],
  [
    "A version that restarts the device with the old one",
    { apply: () => new Promise(() => {}) },
    async (story) => {
      await story.wake("2");
      await story.start("1");
      await story.wake("2");
    },
  ],
  [
    "A file that cannot be fetched, and a full disk",
    {
      isFile: true,
      fetch: () => Promise.reject(new Error("no file app 2 is published")),
      save: () => Promise.reject(new Error("ENOSPC")),
    },
    (story) => story.wake("2"),
  ],
  [
    "The device ends during an installation",
    { apply: () => new Promise(() => {}) },
    async (story) => {
      await story.wake("2");
      await story.close();
    },
  ],
  [
    "The device ends during a check",
    { isHealthy: () => false },
    async (story) => {
      await story.wake("2");
      await story.close();
    },
  ],
  (() => {
    let written = () => {};
    const save = () => new Promise<void>((resolve) => (written = resolve));
    return [
      "The device ends before an installation, while its state is written to a slow disk",
      { save },
      async (story) => {
        await story.wake("2");
        const closed = story.close();
        written();
        await closed;
      },
    ];
  })(),
  ["An order without a version", {}, (story) => story.wake(undefined)],
];

function fileStory(): Behaviour {
  let checks = 0;
  return { isFile: true, isHealthy: () => ++checks > 3 };
}

test("a device and its orders", async () => {
  const texts: string[] = [];
  for (const [title, behaviour, act] of stories) {
    const story = new Story(title, behaviour);
    await story.start("1");
    await act(story);
    texts.push(story.lines.join("\n"));
  }
  await expect(`${texts.join("\n\n")}\n`).toMatchFileSnapshot("device-part.txt");
});
