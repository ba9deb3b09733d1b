import { expect, test } from "vitest";
import { members } from "../../../test/fake-agent.ts";
import { coordinateLayout } from "./coordinate-layout.ts";
import { drawNames, fitting } from "./draw-names.ts";
import { groupLayout } from "./group-layout.ts";
import { type Layout, ringLayout } from "./layout.ts";
import type { Scene } from "./scene.ts";

/** Each character is 10 px wide. */
const context = { measureText: (text: string) => ({ width: 10 * text.length }) as TextMetrics };

test("a name that is too long for the map loses its middle", () => {
  expect(fitting(context, "web-1", 50)).toBe("web-1");
  const name = fitting(context, "ip-10-0-3-17.eu-west-1.compute.internal", 150);
  expect(name).toBe("ip-10-0…nternal");
  expect(fitting(context, "web-1", 0)).toBe("w…1");
});

const pool = Array.from({ length: 30 }, (_, i) => ({
  ...members[i === 17 ? 3 : 0]!,
  name: `node-${i}`,
  tags: { zone: `z${i % 4}` },
}));
const size = { width: 900, height: 500 };
const crowded = pool.map(({ name }, i) => ({
  member: name,
  vec: [i === 0 ? 1 : (i % 6) / 200, Math.floor(i / 6) / 30],
}));

test.each<[string, Layout, least: number]>([
  ["a ring", ringLayout(30, size, 80), 26],
  ["zones", groupLayout(pool, "zone", size), 30],
  ["crowded coordinates", coordinateLayout(pool, crowded, size), 3],
])("on %s, no names overlap, and the failed member has its name first", (_, layout, least) => {
  const names: { text: string; x: number; y: number }[] = [];
  const canvas = { ...context, fillText: (text: string, x: number, y: number) => names.push({ text, x, y }) };
  drawNames(
    canvas as unknown as CanvasRenderingContext2D,
    { members: pool, layout, size, tokens: {} } as unknown as Scene,
  );
  expect(names.length).toBeGreaterThanOrEqual(least);
  expect(names[0]!.text).toBe("node-17");
  for (const a of names) {
    const hidden = names.filter(
      (b) => b !== a && b.x >= a.x && b.x < a.x + 10 * a.text.length && Math.abs(a.y - b.y) < 13,
    );
    expect(hidden).toEqual([]);
  }
});

test("on a phone, long names at the sides of the ring are drawn, with the ends that tell them apart", () => {
  const pods = ["a", "b", "c", "d"].map((end) => ({ ...members[0]!, name: `payments-api-7f9c8d6b54-${end}` }));
  const phone = { width: 288, height: 352 };
  const names: string[] = [];
  const canvas = { ...context, fillText: (text: string) => names.push(text) };
  const scene = { members: pods, layout: ringLayout(4, phone, 70), size: phone, tokens: {} };
  drawNames(canvas as unknown as CanvasRenderingContext2D, scene as unknown as Scene);
  expect(names).toEqual(["pay…4-a", "pay…4-b", "pay…4-c", "pay…4-d"]);
});
