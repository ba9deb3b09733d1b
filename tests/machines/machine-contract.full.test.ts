/**
 * The contract of `Machine`: calls of `handleTimeout` when nothing is due are harmless, and each call uses its own time and leaves
 * no work for the next one. So a pool whose machines get many such calls has the same history as one without.
 */

import { expect, it } from "vitest";
import type { ExtendedNode, ExtendedSerf } from "../facade.ts";
import { fullOnly } from "../tiers.ts";
import { BusyPool } from "./busy-pool.ts";

/** Calls `handleTimeout` before and after each call of `machine`, unless a timer is due. */
function interrupted(machine: ExtendedSerf, now: () => number): ExtendedSerf {
  const interrupt = () => {
    if (machine.nextDeadline() > now()) machine.handleTimeout(now());
  };
  return new Proxy(machine, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      if (/^(start|poll|next|latest)/.test(String(name))) return value.bind(target);
      return (...args: unknown[]) => {
        interrupt();
        const result: unknown = value.apply(target, args);
        interrupt();
        return result;
      };
    },
  });
}

/** All packets and events of a busy minute. */
function history(seed: number, interrupts: boolean): string[] {
  const lines: string[] = [];
  const note = ({ index }: ExtendedNode, text: string) => lines.push(`${pool.world.now.toFixed(3)} ${index} ${text}`);
  const pool: BusyPool = new BusyPool({
    seed,
    ...(interrupts ? { wrap: interrupted } : {}),
    onPacket: (node, to, length) => note(node, `to ${to}: ${length} bytes`),
    onEvent: (node, { type }) => note(node, type),
  });
  pool.run(150);
  return lines;
}

it.each([1, ...fullOnly(2, 3)])("additional wake-ups change nothing: seed %i", (seed) => {
  const expected = history(seed, false);
  expect(expected.length).toBeGreaterThan(2000);
  const actual = history(seed, true);
  const at = expected.findIndex((line, i) => line !== actual[i]);
  expect(actual.slice(Math.max(0, at - 3), at + 3)).toEqual(expected.slice(Math.max(0, at - 3), at + 3));
  expect(actual).toHaveLength(expected.length);
});
