/** An aggregate over two zones of real processes, while one zone has a rolling deploy and then a crash. */
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { AggregateReading } from "hearsay";
import { expect } from "vitest";
import { mayEnd, Pool, waitFor } from "../harness.ts";

const program = fileURLToPath(new URL("aggregate-member.mjs", import.meta.url));
const values = { eu: 10, us: 90 };

/** One member of the zone "eu" reads. `size` is the number of members of the zone "us". */
export async function deployAndCrash(size: number, roundMs: number): Promise<void> {
  await using pool = new Pool("aggregate");
  const places = { eu: [pool.place("eu")], us: Array.from({ length: size }, () => pool.place("us")) };
  const levels = { seeds: [places.eu[0]!.address, places.us[0]!.address] };
  const start = async (zone: "eu" | "us", i: number) => {
    const { name, address } = places[zone][i]!;
    const options = { name, bind: address, tags: { zone }, seeds: places[zone].map((place) => place.address), levels };
    const child = pool.run([process.execPath, program, JSON.stringify({ options, value: values[zone], roundMs })]);
    const lines = createInterface(child.stdout!);
    await once(lines, "line");
    const stop = async (signal: NodeJS.Signals) => {
      mayEnd(child).kill(signal);
      await once(child, "exit");
    };
    return { lines, stop };
  };
  const [reader, ...members] = await Promise.all([start("eu", 0), ...places.us.map((_, i) => start("us", i))]);
  const readings: (AggregateReading | null)[] = [];
  reader.lines.on("line", (line) => readings.push(JSON.parse(line)));
  /** Waits for a reading with this count, whose values were all taken after this call. */
  const untilCounted = async (count: number) => {
    const calledAt = performance.now();
    await waitFor(() => {
      const latest = readings.at(-1);
      return !!latest && Math.abs(latest.count - count) < 0.1 && latest.age < performance.now() - calledAt;
    });
    expect(readings.at(-1)!.mean).toBeCloseTo((values.eu + (count - 1) * values.us) / count, -1);
  };
  await untilCounted(size + 1);
  readings.length = 0;

  for (const [i, member] of members.entries()) {
    await member.stop("SIGTERM");
    members[i] = await start("us", i);
  }
  await untilCounted(size + 1);
  await members[0]!.stop("SIGKILL");
  await untilCounted(size);
  const lacksZone = (reading: AggregateReading | null) => reading !== null && reading.max !== values.us;
  expect(readings.filter((reading) => lacksZone(reading) && reading!.meanError < 0.5)).toEqual([]);
}
