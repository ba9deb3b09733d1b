import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { type Buckets, Sketch } from "./sketch.ts";

const values = fc.array(fc.double({ min: -1e9, max: 1e9, noNaN: true }), { minLength: 1, maxLength: 200 });
const few = fc.integer({ min: 8, max: 255 });

describe("a sketch", () => {
  it("has all quantiles within the stated error, and respects the limit on buckets", () => {
    fc.assert(
      fc.property(values, few, fc.double({ min: 0, max: 1, noNaN: true }), (list, maxBuckets, q) => {
        const sketch = sketchOf(list, maxBuckets);
        expect(sketch.keys.length).toBeLessThanOrEqual(maxBuckets);
        const sorted = [...list].sort((a, b) => a - b);
        // Allow for rounding of the rank.
        const ranks = [q * list.length - 1e-6, q * list.length + 1e-6];
        const near = ranks.map((rank) => sorted[Math.min(list.length - 1, Math.max(0, Math.ceil(rank) - 1))]!);
        const found = sketch.quantile(q)!;
        const off = Math.min(...near.map((x) => Math.abs(found - x) - sketch.relativeError * Math.abs(x) * (1 + 1e-9)));
        expect(off).toBeLessThanOrEqual(1e-290);
      }),
    );
  });

  it("has an error of at most 1 % while its buckets suffice", () => {
    const sketch = sketchOf(Array.from({ length: 1_000 }, (_, i) => 100 + i / 2));
    expect(sketch.relativeError).toBeCloseTo(0.01, 12);
    expect(Math.abs(sketch.quantile(0.99)! - 595) / 595).toBeLessThan(0.01);
    expect(new Sketch().quantile(0.5)).toBeUndefined();
    expect(() => sketch.add(Number.NaN)).toThrow("must be a finite number, received NaN");
  });

  it("merges to the same result in any order and grouping", () => {
    fc.assert(
      fc.property(values, values, values, few, (x, y, z, max) => {
        const [a, b, c] = [x, y, z].map((list) => sketchOf(list, max)) as [Sketch, Sketch, Sketch];
        const left = merged(merged(a, b), c);
        const right = merged(a, merged(c, b));
        expect(plain(left)).toEqual(plain(right));
        expect(plain(left)).toEqual(plain(sketchOf([...z, ...x, ...y], max)));
      }),
    );
  });

  it("preserves the weight when two are averaged, whatever their levels, and moves each half way", () => {
    fc.assert(
      fc.property(values, values, fc.integer({ min: 8, max: 40 }), (x, y, max) => {
        const [a, b] = [sketchOf(x, max), sketchOf(y, max)];
        const difference = b.averageWith(a);
        expect(difference.keys.length).toBeLessThanOrEqual(max);
        a.merge(difference);
        expect([...a.weights, ...b.weights].reduce((sum, weight) => sum + weight)).toBeCloseTo(x.length + y.length, 9);
        expect(a.keys).toEqual(b.keys);
        a.weights.forEach((weight, i) => {
          expect(weight).toBeCloseTo(b.weights[i]!, 4);
        });
      }),
    );
  });
});

function sketchOf(list: readonly number[], maxBuckets?: number): Sketch {
  const sketch = new Sketch(maxBuckets);
  for (const value of list) sketch.add(value);
  return sketch;
}

function merged(a: Sketch, b: Sketch): Sketch {
  const sum = Sketch.of(a, a.maxBuckets);
  sum.merge(b);
  return sum;
}

function plain({ level, keys, weights }: Buckets): Buckets {
  return { level, keys: [...keys], weights: [...weights] };
}
