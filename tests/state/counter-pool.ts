/** A test pool of servers that count, with clocks up to 2 s apart. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { onTestFinished } from "vitest";

export const scopes = ["zone", "all"] as const;
export type CounterScope = (typeof scopes)[number];

export const minute = 60_000;

/** The sum of a metric's samples, or of those with one label value. */
export function metricOf(node: HearsayNode, name: string, label?: string): number {
  const { samples } = node.metrics().find((family) => family.name === name)!;
  const chosen = samples.filter(({ labels }) => label === undefined || Object.values(labels).includes(label));
  return chosen.reduce((sum, { value }) => sum + value, 0);
}

/** Starts the servers, in two zones for the scope "all". Resolves at a full minute. */
export async function counterPool(
  size: number,
  scope: CounterScope = "zone",
  options: TestNodeOptions | ((index: number) => TestNodeOptions) = {},
) {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  const logger = { trace() {}, debug() {}, info() {}, warn, error: warn };
  const optionsOf = (i: number): TestNodeOptions => ({
    logger,
    ...(scope === "all" && { tags: { zone: `zone-${i % 2}` }, levels: {} }),
    ...(typeof options === "function" ? options(i) : options),
  });
  const pool = await createTestPool({ disk: "memory", nodes: Array.from({ length: size }, (_, i) => optionsOf(i)) });
  onTestFinished(() => pool.close());
  let shiftMs = 0;
  const setClocks = () => {
    for (let i = 0; i < size; i++) pool.setClock(i, shiftMs - 1000 + Math.round((2000 * i) / (size - 1)));
  };
  const untilFullMinute = () => pool.advance(minute - ((pool.now() + shiftMs) % minute));
  setClocks();
  await pool.advance("10s");
  await untilFullMinute();
  // A bridge warns of a seed that has not started yet.
  warnings.length = 0;
  const sent = () =>
    pool.nodes.reduce(
      (sum, node) =>
        sum + metricOf(node, "hearsay_sent_bytes_total") + metricOf(node, "hearsay_stream_sent_bytes_total"),
      0,
    );
  return {
    pool,
    warnings,
    untilFullMinute,
    add: () => pool.add(optionsOf(pool.nodes.length)),
    counter: (index: number, name: string) => pool.nodes[index]!.counter(name, { scope }),
    /** The counter's value on each server. */
    totals: (name: string) => pool.nodes.map((node) => Number(node.counter(name, { scope }).value())),
    /** Sets all clocks forward, in steps that no member takes for a wrong clock. */
    async skipMinutes(count: number) {
      for (let i = 0; i < count; i++) {
        shiftMs += minute;
        setClocks();
        await pool.advance(100);
      }
    },
    /** The bytes that all servers send during an action. */
    async bytesDuring(act: () => Promise<void>) {
      const before = sent();
      await act();
      return sent() - before;
    },
    malformed: () =>
      pool.nodes.flatMap((node) => Object.keys(node.stats().drops).filter((one) => /malformed/.test(one))),
  };
}
