/** Which zones a change of all keys reaches, and what it reports, with zones that fail in different ways. */

import type { KeyResult } from "@hearsay/node/api/serf-api";
import { expect, test } from "vitest";
import {
  decodeZoneKeyReply,
  encodeZoneKeyReply,
  type ZoneKeyReply,
  type ZoneKeyResult,
} from "../protocol/key-messages.ts";
import { changeKeysOfAll } from "./key-change.ts";

const key = Buffer.alloc(16, 1);
const name = key.toString("base64");
const result = (changes: Partial<ZoneKeyResult> = {}): ZoneKeyResult => ({
  error: "",
  nodes: 2,
  responses: 2,
  errors: 0,
  messages: {},
  silent: [],
  keys: { [name]: 2 },
  primaryKeys: {},
  devices: null,
  ...changes,
});
const failed = result({ error: "1/2 nodes reported failure", errors: 1, messages: { b: "disk full" } });

type Answers = Readonly<Record<string, ZoneKeyReply | undefined>>;

/** Changes the keys of the zones eu, as, sa and us. @param answers by zone, to the operation after the list */
function setUp(answers: Answers = {}, known = 4, zones = ["as", "sa", "us"], listed = result()) {
  const asked: string[] = [];
  const change = async (operation: string): Promise<KeyResult> => {
    asked.push(`eu ${operation}`);
    const { devices: _, failed: __, ...counts } = result();
    return { ok: true, ...counts };
  };
  const ask = async ({ zone, operation }: { zone: string; operation: string }): Promise<ZoneKeyReply | undefined> => {
    if (zone === "") return { type: "zones", zones: zones.map((one) => ({ zone: one, problem: "" })) };
    if (operation === "begin") return { type: "token", token: 5 };
    asked.push(`${zone} ${operation}`);
    if (operation !== "list" && zone in answers) return answers[zone];
    return { type: "result", result: listed };
  };
  const run = (operation: "install" | "use" | "remove") =>
    changeKeysOfAll({ own: "eu", known, change, ask }, operation, key);
  return { asked, run };
}

test.each<[string, ZoneKeyReply | undefined, string]>([
  ["members fail", { type: "result", result: failed }, "1/2 nodes reported failure"],
  ["the zone refuses", { type: "refusal", reason: "TOO_MANY" }, "TOO_MANY"],
  ["no bridge answers", undefined, "no answer"],
])("the change stops in a zone in which %s, and the result names the others", async (_, answer, problem) => {
  const { asked, run } = setUp({ sa: answer });
  const { ok, error, zones, messages } = await run("install");
  expect([ok, error]).toEqual([false, `complete in eu, as; not complete in sa (${problem}), us (not begun)`]);
  expect(zones!.map((zone) => zone.error)).toEqual(["", "", problem, "not begun"]);
  expect(messages).toEqual(answer?.type === "result" ? { "b.sa": "disk full" } : {});
  expect(asked).toEqual(["eu list", "as list", "sa list", "us list", "eu install", "as install", "sa install"]);
});

test("a member that lists only some of its keys is named, because it may have the key", async () => {
  const listed = result({ keys: { [name]: 1 }, messages: { b: "truncated key list response" } });
  const message =
    "no key was changed: as: 1 of 2 members did not report the key; install it first; b: truncated key list response";
  await expect(setUp({}, 2, ["as"], listed).run("use")).rejects.toMatchObject({ code: "ZONES_NOT_READY", message });
});

test("a zone repeats an operation if members have not answered, three times in all", async () => {
  const silent: ZoneKeyReply = {
    type: "result",
    result: result({ error: "1/2 nodes reported success", responses: 1, silent: ["b"] }),
  };
  const { asked, run } = setUp({ as: silent }, 2, ["as"]);
  expect((await run("install")).silent).toEqual(["b.as"]);
  expect(asked.slice(3)).toEqual(["as install", "as install", "as install"]);

  const replies: ZoneKeyReply[] = [silent, { type: "result", result: result() }];
  const lossy = {
    get as() {
      return replies.shift();
    },
  };
  expect((await setUp(lossy, 2, ["as"]).run("install")).ok).toBe(true);
});

test("a bridge that does not know all zones is not believed", async () => {
  await expect(setUp({}, 5).run("remove")).rejects.toMatchObject({
    code: "ZONES_NOT_READY",
    message: "no key was changed: the bridge has discovered only 4 of 5 zones; try again in a few seconds",
  });
});

test("the error names ten zones at most", async () => {
  const zones = Array.from({ length: 40 }, (_, i) => `z${i}`);
  const { error } = await setUp({ z20: undefined }, 41, zones).run("remove");
  expect(error).toMatch(
    /^complete in eu, z0, .*, z8, and 11 more; not complete in z20 \(no answer\), z21 .*, and 10 more$/,
  );
});

test("the count of devices is incomplete in a zone that has not answered", async () => {
  const counted = { ...result(), devices: { keys: { [name]: 5 }, incomplete: [] } };
  const { devices } = await setUp({ as: { type: "result", result: counted }, us: undefined }).run("remove");
  const incomplete = ["us: no answer"];
  expect(devices).toEqual({ keys: { [name]: 5 }, incomplete });
});

test("the failed members of another zone cross the bridges, and do not stop the change", async () => {
  const sent = encodeZoneKeyReply({ type: "result", result: result({ failed: ["c"] }) });
  const all = await setUp({ sa: decodeZoneKeyReply(sent) }).run("install");
  expect(all).toMatchObject({ ok: true, failed: ["c.sa"] });
  expect(all.zones!.map((zone) => zone.failed)).toEqual([undefined, undefined, ["c"], undefined]);
});
