/** Plays one story with one seed, on the build that `hearsay` resolves to. */
import { checkEnd } from "./checks.ts";
import { Cloud, type Setup } from "./cloud.ts";
import { Meter, type Result } from "./rows.ts";
import { ROUND, Traffic } from "./traffic.ts";

/** The calls before the story, which give the faults some data to lose: seconds. */
const WARM_UP = 10.25;
/** The time after the last fault in which a pool recovers (docs/start/guarantees.md): seconds. */
const RECOVERY = 120;
/** From this time after the last fault on, a round comes only every `QUIET_ROUND`, which saves CPU time: seconds. */
const AFTERMATH = 20;
const QUIET_ROUND = 4;
/** The time without calls before the checks. It exceeds the time limit of a request: seconds. */
const SETTLING = 12;

export interface Plot extends Setup {
  /** Begins midway between two rounds, and ends with the last fault or its remedy. */
  play(cloud: Cloud): Promise<void>;
}

/** @param trace receives a line for each harm and each broken promise, with the story's time */
export async function play(plot: Plot, seed: number, trace?: (line: string) => void): Promise<Result> {
  let storyTime = () => "";
  const meter = new Meter(trace && ((text) => trace(`${storyTime().padStart(8)}  ${text}`)));
  const cloud = await Cloud.create(plot, seed, meter);
  const traffic = new Traffic(cloud, meter);
  await cloud.wait(3);
  await Promise.all([traffic.readAllPages(), cloud.wait(2)]);

  const beginsAt = cloud.pool.now() + WARM_UP * 1000;
  let endedAt = Number.POSITIVE_INFINITY;
  storyTime = () => `${((cloud.pool.now() - beginsAt) / 1000).toFixed(1)} s`;
  const sinceEnd = () => (cloud.pool.now() - endedAt) / 1000;

  async function tell(): Promise<void> {
    await cloud.wait(WARM_UP);
    await plot.play(cloud);
    endedAt = cloud.pool.now();
  }
  async function work(): Promise<void> {
    while (sinceEnd() < RECOVERY - SETTLING) {
      traffic.round();
      await cloud.wait(sinceEnd() < AFTERMATH ? ROUND : QUIET_ROUND);
    }
  }
  async function monitor(): Promise<void> {
    while (sinceEnd() < RECOVERY) {
      const reasons = cloud.serving.flatMap(({ node, frozenMs }) => (frozenMs > 0 ? [] : node.health().reasons));
      const messages = new Map(reasons.map(({ code, message }) => [code, message]));
      for (const [code, message] of messages) meter.add(`reason ${code}`, message);
      await cloud.wait(1);
    }
  }
  await Promise.all([tell(), work(), monitor()]);

  await checkEnd(cloud, traffic, meter);
  const result = { ...meter.result };
  await cloud.close();
  return result;
}
