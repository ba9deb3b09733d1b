import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { unsupportedNode } from "./node-version.ts";

test.each(["20.19.0", "20.20.2", "22.12.0", "22.21.1", "23.0.0", "24.1.0", "100.0.0"])(
  "%s is new enough",
  (version) => {
    expect(unsupportedNode(version)).toBeUndefined();
  },
);

test.each(["14.21.3", "18.20.8", "20.18.3", "21.7.3", "22.0.0", "22.11.0"])("%s is not", (version) => {
  expect(unsupportedNode(version)).toBe(
    `Hearsay requires Node.js 20.19 or 22.12 or newer; the current version is ${version}`,
  );
});

test("the manifest says the same", () => {
  const { engines } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8"));
  expect(engines.node).toBe("^20.19.0 || >=22.12.0");
});
