/** The first byte of a user message has one meaning, in all releases. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import * as table from "../../packages/core/src/model/extension-types.ts";
import { SerfType } from "../../packages/serf/src/model/messages.ts";

const { firstExtensionType, ...others } = table;
const types = Object.fromEntries(
  Object.entries(others).flatMap(([name, value]) => (typeof value === "number" ? [[name, value] as const] : [])),
);

test("no byte has two meanings, and Serf's types lie below those of the extensions", () => {
  const bytes = [...Object.values(SerfType), ...Object.values(types)];
  expect(bytes.filter((byte, i) => bytes.indexOf(byte) !== i)).toEqual([]);
  expect(Object.values(SerfType).filter((byte) => byte >= firstExtensionType)).toEqual([]);
  expect(Object.values(types).filter((byte) => byte < firstExtensionType || byte > 0xff)).toEqual([]);
});

test("released types keep their bytes", () => {
  expect(types).toMatchObject({
    stateMessageType: 0xe0,
    envelopeType: 0xe1,
    streamPushType: 0xe2,
    refusalType: 0xe3,
    readinessMessageType: 0xe4,
    counterMessageType: 0xe8,
    aggregateMessageType: 0xe9,
    clockNoticeType: 0xea,
    crashMessageType: 0xeb,
    channelMessageType: 0xec,
    claimMessageType: 0xed,
    cutMessageType: 0xee,
    treeMessageType: 0xef,
    levelsMessageType: 0xf0,
    fileMessageType: 0xf1,
    deviceMessageType: 0xf2,
    hostMessageType: 0xf3,
  });
});

test("no type is defined outside the table", () => {
  const packages = new URL("../../packages/", import.meta.url);
  const defining = readdirSync(packages)
    .flatMap((name) =>
      readdirSync(new URL(`${name}/src`, packages), { recursive: true }).map((path) => `${name}/src/${path}`),
    )
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .filter((path) => /\w(Type|Byte) = 0x[ef][0-9a-f];/.test(readFileSync(new URL(path, packages), "utf8")));
  // The label is a header of memberlist's packets, outside any user message.
  expect(defining.sort()).toEqual(["core/src/model/extension-types.ts", "wire/src/framing/label.ts"]);
});
