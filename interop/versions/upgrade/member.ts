/** The program of a member: runs the load of all features on the library of one version, and sends the facts to the test. */
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type { NodeError } from "hearsay";
import { type Feature, type Library, type Load, type Process, patiently } from "./feature.ts";
import { features } from "./features/index.ts";
import { type Fact, now, processOf } from "./history.ts";
import { optionsOf, type Site, type Version } from "./versions.ts";

export interface Job {
  readonly name: string;
  readonly version: Version;
  /** The built checkout of this version. */
  readonly checkout: string;
  readonly site: Site;
}

/** A line of the member's input. */
export type Command = "work" | "rest" | "view" | "leave";
/** A line of the member's output: a fact, or the end of the start or of a command. */
export type Output = Fact | "ok";

/** Between the starts of two steps: ms. */
const PAUSE_MS = 20;

const { name, version, checkout, site } = JSON.parse(process.argv[2]!) as Job;
const print = (output: Output) => console.log(JSON.stringify(output));

const entryPoints = ["index", "app", "cache", "rate-limit", "socket.io"];
const modules = entryPoints.map((entry) => import(pathToFileURL(join(checkout, `dist/${entry}.js`)).href));
const library: Library = Object.assign({}, ...(await Promise.all(modules)));

function processFor(feature: Feature): Process {
  const record: Process["record"] = (is, details) =>
    print({ feature: feature.name, is, name, version, at: now(), ...details });
  return { name, version, site, library, record };
}

for (const feature of features) await feature.prepare?.(processFor(feature));
const log = (_: object, text: string) => console.error(text);
const logger = { trace() {}, debug() {}, info: log, warn: log, error: log };
const node = await library.createNode({ ...optionsOf(version, name, site), logger });
await node.ready();
const loads: Load[] = [];
for (const feature of features) loads.push(await feature.start(node, processFor(feature)));

let isWorking = false;
let work: Promise<unknown> | undefined;

/**
 * Starts the steps of the features in turn. A feature whose last step still runs loses its turn.
 * One step for each turn of the event loop lets a busy machine lower the load, instead of making calls time out.
 */
async function takeSteps(): Promise<void> {
  const counts = features.map(() => 0);
  const running = new Map<number, Promise<unknown>>();
  for (let i = 0; isWorking; i = (i + 1) % features.length) {
    const { step } = loads[i]!;
    if (step && !running.has(i)) {
      const id = `${processOf({ name, version })}/${++counts[i]!}`;
      const report = (error: NodeError) =>
        processFor(features[i]!).record("problem", { id, value: `${error.code}: ${error.message}` });
      running.set(
        i,
        step(id, counts[i]!)
          .catch(report)
          .finally(() => running.delete(i)),
      );
    }
    await sleep(PAUSE_MS);
  }
  await Promise.all(running.values());
}

const commands: Record<Command, () => unknown> = {
  work() {
    isWorking = true;
    work = takeSteps();
  },
  async rest() {
    isWorking = false;
    await work;
  },
  async view() {
    for (const [i, { view }] of loads.entries())
      if (view) processFor(features[i]!).record("view", { value: await view() });
  },
  async leave() {
    for (const { stop } of loads) await stop?.();
    await node.leave(patiently);
  },
};

print("ok");
for await (const command of createInterface(process.stdin)) {
  await commands[command as Command]();
  print("ok");
}
