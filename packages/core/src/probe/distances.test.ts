import { expect, test } from "vitest";
import { Distances } from "./distances.ts";

const at = (address: string) => ({ name: "x", endpoint: { address, port: 7946 } });

test("the quickest round trip counts until the member moves or is forgotten", () => {
  const distances = new Distances();
  for (const ms of [40, 2, 400]) distances.add(at("10.0.0.1"), ms);
  expect([distances.ms(at("10.0.0.1")), distances.ms(at("10.9.0.1"))]).toEqual([2, undefined]);
  distances.add(at("10.9.0.1"), 300);
  expect(distances.ms(at("10.9.0.1"))).toBe(300);
  distances.forget("x");
  expect(distances.ms(at("10.9.0.1"))).toBeUndefined();
});
