/** Nodes with the option `cidrsAllowed`, and others outside its ranges. */

import { connect } from "node:net";
import { afterEach, expect, test } from "vitest";
import { needsLinux } from "../../../tests/needs.ts";
import { createMemberlist } from "./memberlist.ts";
import { allowedSource } from "./network/address-ranges.ts";
import { until } from "./testing/fake-machine.ts";
import { recordingLogger } from "./testing/recording-logger.ts";
import { at, Nodes, variants } from "./testing/variants.ts";

const nodes = new Nodes(variants[0]!);
afterEach(() => nodes.close());

const needsAddresses = needsLinux("several loopback addresses");

test("a node with address ranges keeps out a member that the rest of the pool knows", needsAddresses, async () => {
  const bind = "127.0.0.1:0";
  const open = await nodes.start("open", { bind });
  const outside = await nodes.start("outside", { bind: "127.0.0.2:0", seeds: [at(open)] });
  const strict = await nodes.start("strict", { bind, cidrsAllowed: ["127.0.0.1/32"], seeds: [at(open)] });
  await until(() => open.members().length === 3, "open to know both");
  const dialled = await strict.join([at(outside)]);
  expect(dialled.failures[0]?.error).toContain("is not in the allowed address ranges");
  const drops = () => strict.stats().drops["address-not-allowed"] ?? 0;
  // On loopback, its own connections come from 127.0.0.1, and its packets from 127.0.0.2.
  await outside.join([at(strict)]);
  let before = drops();
  await until(() => drops() > before, "a packet from outside");
  before = drops();
  const { address: host, port } = strict;
  const connection = connect({ host, port, localAddress: "127.0.0.2" });
  // The socket notices its end only while it is read.
  connection.on("error", () => {}).resume();
  await until(() => connection.closed, "the end of the connection");
  expect(connection.bytesRead).toBe(0);
  await until(() => drops() > before, "the connection to be counted");
  expect(strict.members().map(({ name }) => name)).toEqual(["open", "strict"]);
});

test(
  "members connect although the system would choose a source address outside the ranges",
  needsAddresses,
  async () => {
    // Linux chooses 127.0.0.1.
    const cidrsAllowed = ["127.47.21.0/24"];
    const a = await nodes.start("a", { bind: "127.47.21.1:0", cidrsAllowed });
    const b = await nodes.start("b", { bind: "127.47.21.2:0", cidrsAllowed });
    expect(await b.join([at(a)])).toEqual({ contacted: 1, failures: [] });
    a.handle("hello", () => "reply");
    expect(await b.request("a", "hello")).toBe("reply");
    expect([a, b].map((node) => node.stats().drops["address-not-allowed"])).toEqual([undefined, undefined]);
  },
);

const ranges = ["10.0.0.0/8", "127.0.0.0/8", "fd00::/8", "fe80::/10"];

test.each([
  ["10.0.0.5", "10.1.0.1", ranges, "10.0.0.5"],
  ["fd00::5", "fd00::1", ranges, "fd00::5"],
  ["10.0.0.5", "10.1.0.1", [], undefined],
  ["172.17.0.2", "10.1.0.1", ranges, undefined],
  ["0.0.0.0", "10.1.0.1", ["0.0.0.0/0"], undefined],
  ["127.0.0.1", "10.1.0.1", ranges, undefined],
  ["10.0.0.5", "127.0.0.1", ranges, undefined],
  ["10.0.0.5", "fd00::1", ranges, undefined],
  ["fe80::5", "fd00::1", ranges, undefined],
])("bound to %s, a node dials %s with the ranges %j from: %s", (bound, to, ranges, source) => {
  expect(allowedSource(bound, ranges)?.(to)).toBe(source);
});

test("a node outside its own ranges says so", async () => {
  const { logger, lines } = recordingLogger();
  const pool = await createMemberlist({ name: "a", bind: "127.0.0.1:0", cidrsAllowed: ["10.0.0.0/8"], logger });
  await pool.close();
  expect(lines.filter(({ level }) => level === "warn").map(({ message }) => message)).toEqual([
    "this node's own address 127.0.0.1 is not in cidrsAllowed: members with the same ranges will reject this node; add a range that includes the address",
  ]);
});
