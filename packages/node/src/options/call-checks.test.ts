/** Tests the arguments of a node's methods: what is accepted, and the message for what is refused. */

import { checkFetch, checkPublish, checkRemove } from "@hearsay/fleet/files/node/file-checks";
import { expect, test } from "vitest";
import { plainText, resultText, shorten } from "../testing/plain-text.ts";
import {
  checkCandidateNames,
  checkEventName,
  checkFlag,
  checkOwnedKey,
  checkOwnerCount,
  checkPayload,
  checkQuery,
  checkScope,
  checkTargets,
  checkWantedTags,
  checkZoneOrAll,
} from "./call-checks.ts";

const halfPair = "a\ud800";
const day = 86_400_000;

const checks: Readonly<Record<string, readonly [call: (...args: never[]) => unknown, ...args: readonly unknown[][]]>> =
  {
    checkTargets: [checkTargets, [["a", "b:1"]], [[]], ["a"], [["a", 5]]],
    checkPayload: [checkPayload, [], [null], [""], ["ä"], [new Uint8Array(2)], [5], [[1, 2]]],
    checkEventName: [checkEventName, [""], ["a"], [5], [halfPair]],
    checkQuery: [
      checkQuery,
      ["a", undefined, undefined],
      ["a", "b", { filterNodes: ["web-1"], filterTags: { role: "^web$" }, uncheckedPatterns: true }],
      ["a", null, { acks: false, relayFactor: 255, endEarly: true, timeout: 1.5, timeoutMs: 3 }],
      ["a", null, { timeoutMs: day }],
      ["a", null, { timeoutMs: day + 1 }],
      ["a", null, { timeout: day + 1 }],
      ["a", null, { timeout: -1 }],
      ["a", null, { timeout: Number.NaN }],
      ["a", null, { relayFactor: 256 }],
      ["a", null, { relayFactor: 1.5 }],
      ["a", null, { relayFactor: -1 }],
      ["a", null, { scope: "all", endEarly: true }],
      ["a", null, { scope: "region", filterTags: {} }],
      ["a", null, { scope: "all", filterNodes: ["web-1"] }],
      ["a", null, { scope: "zone", filterNodes: ["web-1"] }],
      ["a", null, { scope: "pool" }],
      ["a", null, { filterNodes: [] }],
      ["a", null, { filterNodes: "web-1" }],
      ["a", null, { filterNodes: ["web-1", 5] }],
      ["a", null, { filterTags: ["web"] }],
      ["a", null, { filterTags: { role: 5 } }],
      ["a", null, { acks: 1 }],
      ["a", null, { endEarly: 1 }],
      ["a", null, { uncheckedPatterns: 1 }],
      ["a", 5, {}],
      [5, null, {}],
    ],
    checkScope: [checkScope, [], ["zone"], ["region"], ["all"], ["ALL"], [null]],
    checkZoneOrAll: [checkZoneOrAll, [], ["zone"], ["region"], ["all"], [5]],
    checkOwnedKey: [checkOwnedKey, ["a"], [5], [halfPair]],
    checkCandidateNames: [checkCandidateNames, [["a"]], [new Set(["a", "b"])], ["ab"], [{ a: 1 }], [["a", 5]], [null]],
    checkOwnerCount: [checkOwnerCount, [0], [3], [-1], [1.5], [Number.POSITIVE_INFINITY], ["1"]],
    checkWantedTags: [
      checkWantedTags,
      [{}],
      [{ role: "web" }],
      [new Map([["role", "web"]])],
      [["web"]],
      [{ a: 1 }],
      [null],
    ],
    checkFlag: [checkFlag, ["self", undefined], ["self", true], ["self", null], ["self", 0]],
    checkPublish: [
      checkPublish,
      ["/a/app.tar", undefined],
      ["/a/app.tar", { name: "n".repeat(128), version: "v".repeat(64), scope: "all" }],
      ["/a/app.tar", { name: "n".repeat(129) }],
      ["/a/app.tar", { version: "v".repeat(65) }],
      ["/a/app.tar", { version: "ä".repeat(33) }],
      ["/a/app.tar", { version: "" }],
      ["/a/app.tar", { name: "a\nb" }],
      ["/a/app.tar", { name: halfPair }],
      ["/a/app.tar", { scope: "region" }],
      ["/a/app.tar", 5],
      [undefined, {}],
      [5, {}],
      ["/", {}],
    ],
    checkFetch: [
      checkFetch,
      ["a", undefined],
      ["a", { version: "1", pin: true }],
      ["", {}],
      ["a", { pin: 1 }],
      ["a", { version: 1 }],
    ],
    checkRemove: [
      checkRemove,
      ["a", undefined],
      ["a", { version: "1", everywhere: true }],
      ["n".repeat(129), {}],
      ["a", { everywhere: 1 }],
      ["a", { version: "a\0" }],
    ],
  };

test("arguments", async () => {
  const lines = Object.entries(checks).flatMap(([name, [call, ...variants]]) =>
    variants.map((args) => {
      const result = resultText(() => call(...(args as never[])));
      return `${name}(${args.map(plainText).join(", ")})\n  ${result}`;
    }),
  );
  // After an intended change, `npm test -- call-checks -u` writes the new texts.
  await expect(shorten(`${lines.join("\n")}\n`)).toMatchFileSnapshot("call-checks.txt");
});

test("a payload is copied", () => {
  const payload = Uint8Array.of(1, 2);
  const copy = checkPayload(payload);
  payload.fill(0);
  expect(copy).toEqual(Uint8Array.of(1, 2));
});
