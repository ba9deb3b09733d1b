/** The options that `hearsay device` gives to the device. */

import type { Logger } from "@hearsay/node/api/api";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { main } from "../../../../agent/test/composed.ts";

const KEY = Buffer.alloc(16, 1).toString("base64");
const OTHER = Buffer.alloc(16, 2).toString("base64");

/** Not an address: a real device would refuse it, and dial nothing. */
const SEED = "no gateway";

let options: object;
beforeEach(async () => {
  vi.spyOn(await import("../node/devices/create-device.ts"), "createDevice").mockImplementation(async (given) => {
    const { logger: _, signal: __, ...rest } = given;
    options = rest;
    throw new Error("only the options are wanted");
  });
});
afterEach(() => vi.restoreAllMocks());

async function optionsFor(words: readonly string[], env = {}): Promise<object> {
  let err = "";
  const io = { out: () => {}, err: (text: string) => void (err += text), env };
  expect(await main(["device", `-join=${SEED}`, ...words], io)).toBe(1);
  expect(err).toBe("Error running the device: only the options are wanted\n");
  return options;
}

const defaults = { seeds: [SEED], insecure: false, files: {}, awakeMs: 60_000, periodMs: 600_000, rollouts: {} };

test.each<[string[], object]>([
  [[], {}],
  [["-join=b"], { seeds: [SEED, "b"] }],
  [[`-encrypt=${KEY}`], { keys: [KEY] }],
  [[`-encrypt=${OTHER},${KEY}`], { keys: [OTHER, KEY] }],
  [["-insecure"], { insecure: true }],
  [["-label=pool"], { label: "pool" }],
  [["-name=meter"], { name: "meter" }],
  [["-folder=f", "-publisher=p", "-publisher=q"], { files: { folder: "f", publishers: ["p", "q"] } }],
  [["-awake=5s", "-period=1h"], { awakeMs: 5000, periodMs: 3_600_000 }],
  [["-awake=2m", "-period=1m", "-once", "-folder=f"], { awakeMs: 59_999, periodMs: 60_000, files: { folder: "f" } }],
  [["-rollout-operator=p", "-rollout-operator=q"], { rolloutOperators: ["p", "q"] }],
  [["-rollout-operator=any"], { rolloutOperators: "any" }],
  [["-power=battery"], { power: "battery" }],
  [["-bind=127.0.0.1"], { bind: "127.0.0.1:0" }],
  [["-bind=127.0.0.1:7000"], { bind: "127.0.0.1:7000" }],
])("%j", async (words, expected) => {
  expect(await optionsFor(words)).toEqual({ ...defaults, ...expected });
});

test("the key in the environment, unless the flag is given", async () => {
  const env = { HEARSAY_ENCRYPT_KEY: KEY };
  expect(await optionsFor([], { HEARSAY_ENCRYPT_KEY: `${OTHER},${KEY}` })).toMatchObject({ keys: [OTHER, KEY] });
  expect(await optionsFor([], env)).toMatchObject({ keys: [KEY] });
  expect(await optionsFor([`-encrypt=${OTHER}`], env)).toMatchObject({ keys: [OTHER] });
});

test("HEARSAY_INSECURE, unless the flag is given", async () => {
  const env = { HEARSAY_INSECURE: "true" };
  expect(await optionsFor([], env)).toMatchObject({ insecure: true });
  expect(await optionsFor(["-insecure=false"], env)).toMatchObject({ insecure: false });
});

test.each([
  [[], /^ {4}\d.* \[INFO\] device: hello\n$/],
  [["-log-level=debug"], /\[DEBUG\] device: details\n.*\[INFO\] device: hello\n$/],
  [["-log-level=err"], /^$/],
  [["-log-format=json"], /^\{[^\n]*"hello"[^\n]*\}\n$/],
])("the log with %j", async (flags, expected) => {
  vi.spyOn(await import("../node/devices/create-device.ts"), "createDevice").mockImplementation(async ({ logger }) => {
    (logger as Logger).debug({}, "details");
    (logger as Logger).info({}, "hello");
    throw new Error("that is all");
  });
  let out = "";
  const io = { out: (text: string) => void (out += text), err: () => {}, env: {} };
  await main(["device", `-join=${SEED}`, ...flags], io);
  expect(out).toMatch(expected);
  // Lines for a reader that does not read are dropped.
  out = "";
  await main(["device", `-join=${SEED}`, ...flags], { ...io, outUnread: () => 2 ** 30 });
  expect(out).toBe("");
});

test("a signal while it starts", async () => {
  vi.spyOn(await import("../node/devices/create-device.ts"), "createDevice").mockImplementation(async ({ signal }) => {
    process.emit("SIGTERM");
    await new Promise(setImmediate);
    throw signal!.reason;
  });
  let err = "";
  const io = { out: () => {}, err: (text: string) => void (err += text), env: {} };
  expect([await main(["device", `-join=${SEED}`], io), err]).toEqual([1, ""]);
  expect(process.listenerCount("SIGTERM")).toBe(0);
});
