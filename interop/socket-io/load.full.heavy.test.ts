/**
 * Three Socket.IO servers as processes of the built package, with many rooms and short connections.
 * Each server takes up to 500 clients a second, and fewer on a slow machine. The clients' connections are in memory.
 */
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { closedAddress } from "../../tests/loopback.ts";
import { launch } from "../harness.ts";

const program = fileURLToPath(new URL("churn-server.mjs", import.meta.url));
/** The logs of calls and events are full after this many events. */
const FILLED = 20_000;

test("100,000 rooms, and 45,000 connects and joins on each server, take level memory", {
  timeout: 900_000,
}, async () => {
  const addresses = [await closedAddress(), await closedAddress(), await closedAddress()];
  const problems: string[] = [];
  const runs = addresses.map(async (address, i) => {
    const child = launch([process.execPath, "--expose-gc", program, `s${i}`, address, ...addresses]);
    onTestFinished(() => void child.kill("SIGKILL"));
    createInterface(child.stderr!).on("line", (line) => problems.push(line));
    const samples: { seconds: number; joins: number; events: number; MiB: number }[] = [];
    for await (const line of createInterface(child.stdout!)) {
      samples.push(JSON.parse(line));
      if (samples.at(-1)!.events >= FILLED + 25_000) break;
    }
    child.stdout!.resume();
    return samples.filter(({ events }) => events >= FILLED);
  });
  for (const samples of await Promise.all(runs)) {
    const [first, last] = [samples[0]!, samples.at(-1)!];
    console.log(
      `${Math.round(last.joins / last.seconds)} joins a second; MiB: ${samples.map(({ MiB }) => MiB.toFixed(0))}`,
    );
    expect(Math.min(...samples.slice(-2).map(({ MiB }) => MiB))).toBeLessThan(first.MiB + 8);
  }
  expect(problems).toEqual([]);
});
