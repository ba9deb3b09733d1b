import { CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { expect, it } from "vitest";
import { type CrashReport, decodeReports, type ObserverReport } from "./messages.ts";
import { ShortReports } from "./short-reports.ts";

const endpoint = { address: "10.0.0.9", port: 7946 };
const refusal = (name: string, ...observers: string[]): ObserverReport => {
  return { kind: "refusal", name, incarnation: 3, ageMs: 40, endpoint, observers };
};

/** The first name is the node's own. */
function nodeOf([self, ...others]: readonly string[], port = endpoint.port): ShortReports {
  const peers = new CapablePeers();
  for (const name of others) peers.set({ name, endpoint: { ...endpoint, port }, can: "k", alive: true });
  return new ShortReports({ name: self!, endpoint }, peers);
}

const sender = nodeOf(["a", "b", "x"]);
const pass = (report: CrashReport, to: ShortReports, from = sender) =>
  decodeReports(from.format.encode([report]), (short) => to.restore(short));

it("a short report has fixed bytes, and is restored whole", () => {
  const report = refusal("x", "a", "b");
  expect(Buffer.from(sender.format.encode([report])).toString("hex")).toBe(
    "eb0013072b23860c000000030028dddcf8a2bc929733",
  );
  expect(pass(report, nodeOf(["b", "a", "x"]))).toEqual([report]);
});

it("a report about an unknown member, or about another address, is skipped", () => {
  expect(pass(refusal("x", "a", "b"), nodeOf(["b", "a"]))).toEqual([]);
  expect(pass(refusal("x", "a", "b"), nodeOf(["b", "a", "x"], 1))).toEqual([]);
});

it("an unknown observer counts only beside another observer", () => {
  const receiver = nodeOf(["c", "a", "x"]);
  expect(pass(refusal("x", "a", "b"), receiver)).toEqual([refusal("x", "a", expect.stringMatching(/^#/))]);
  expect(pass(refusal("x", "b"), receiver)).toEqual([]);
});

it("signed reports, other kinds, and names that the sender does not list keep the full form", () => {
  const signed = { ...refusal("x", "a"), signatures: new Map([["a", new Uint8Array(64).fill(1)]]) };
  const reports: CrashReport[] = [signed, { kind: "stop", name: "x", incarnation: 3 }, refusal("x", "a", "new")];
  expect(decodeReports(sender.format.encode(reports))).toEqual(reports);
});

it("two members with one id are not confused", () => {
  const twins = ["m4613", "m62569"];
  const knowsBoth = nodeOf(["a", ...twins]);
  for (const name of twins) {
    expect(pass(refusal(name, "a"), knowsBoth, knowsBoth)).toEqual([refusal(name, "a")]);
    expect(pass(refusal(name, "a"), knowsBoth, nodeOf(["a", name]))).toEqual([]);
  }
});

it("a short report without a whole observer is malformed", () => {
  const lengths = Array.from({ length: 19 }, (_, i) => i + 1);
  const bytesOf = (length: number) => Uint8Array.of(0xeb, 0, length, 7, ...new Uint8Array(length - 1));
  expect(lengths.filter((length) => decodeReports(bytesOf(length)))).toEqual([15, 19]);
});
