import type { Explanation, HearsayNode, Logger, Member } from "hearsay";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { emitMember, memberRecord, showMembers } from "../../test/members.ts";
import { startNode } from "../../test/pool.ts";
import { logEvents } from "./event-log.ts";

let node: HearsayNode;
let lines: string[];
let stop: () => void;
let lastFields: object;
const logger = (component: string): Logger => {
  const at = (level: string) => (fields: object, message: string) => {
    lines.push(`${level} ${component}: ${message}`);
    lastFields = fields;
  };
  return { trace: at("TRACE"), debug: at("DEBUG"), info: at("INFO"), warn: at("WARN"), error: at("ERR") };
};

beforeEach(async () => {
  node = await startNode("me");
  lines = [];
  stop = logEvents(node, { serf: logger("serf"), memberlist: logger("memberlist") });
  expect(lines.splice(0)).toEqual(["INFO serf: EventMemberJoin: me 10.0.0.1"]);
});

afterEach(() => vi.useRealTimers());

test("member events in Serf's words, and the reason for a failure", () => {
  const b: Member = memberRecord("b", { address: "10.0.0.2" });
  const failed: Member = { ...b, status: "failed", state: "dead" };
  const explanation: Explanation = { name: "b", member: failed, evidence: [], summary: "failed because" };
  node.why = () => explanation;
  emitMember(node, "member-join", b);
  emitMember(node, "member-update", b);
  emitMember(node, "member-suspect", b);
  emitMember(node, "member-refuted", b);
  emitMember(node, "member-failed", failed);
  // The member is alive again before its failure can be explained.
  node.why = () => ({ ...explanation, member: b, summary: "alive" });
  emitMember(node, "member-failed", failed);
  emitMember(node, "member-leave", { ...b, state: "dead" });
  emitMember(node, "member-leave", { ...b, state: "left" });
  emitMember(node, "member-reap", b);
  expect(lines).toEqual([
    "INFO serf: EventMemberJoin: b 10.0.0.2",
    "INFO serf: EventMemberUpdate: b",
    "INFO memberlist: b (10.0.0.2:7946) is suspected to have failed",
    "INFO memberlist: b (10.0.0.2:7946) is alive after all",
    "INFO serf: EventMemberFailed: b 10.0.0.2",
    "INFO memberlist: b: failed because",
    "INFO serf: EventMemberFailed: b 10.0.0.2",
    "INFO serf: EventMemberLeave (forced): b 10.0.0.2",
    "INFO serf: EventMemberLeave: b 10.0.0.2",
    "INFO serf: EventMemberReap: b",
  ]);
});

test("repeated events caused by a peer are logged once", () => {
  const here = "10.0.0.1:7946";
  for (let i = 0; i < 3; i++) {
    node.emit("merge-refused", { peer: `10.0.0.9:${40_000 + i}`, reason: "its protocol version (9) is incompatible" });
    node.emit("conflict", { name: "me", own: true, held: "10.0.0.1:7946", claimed: "10.0.0.9:7946" });
    node.emit("conflict", { name: "b", own: false, held: here, claimed: here, about: "address" });
  }
  expect(lines.filter((line) => line.startsWith("WARN"))).toEqual([
    "WARN memberlist: state exchange with 10.0.0.9:40000 refused: its protocol version (9) is incompatible",
    `WARN memberlist: name conflict: this agent's name "me" is taken by 10.0.0.9:7946; give each agent its own name with -node`,
    "WARN memberlist: b advertises this agent's address 10.0.0.1:7946, so its packets are delivered here; set a unique -advertise address on each agent",
  ]);
});

test("a name that two others use, and the next line about it after a minute", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const conflict = () =>
    node.emit("conflict", { name: "b", own: false, held: "10.0.0.2:7946", claimed: "10.0.0.9:7946" });
  conflict();
  vi.advanceTimersByTime(59_999);
  conflict();
  expect(lines).toEqual([
    'WARN memberlist: name conflict: the name "b" of 10.0.0.2:7946 is claimed by 10.0.0.9:7946; give each agent its own name with -node',
  ]);
  vi.advanceTimersByTime(1);
  conflict();
  expect(lines).toHaveLength(2);
});

test.each([
  ["member-join", "10.0.0.2", "10.0.0.2:7946"],
  ["member-leave", "10.0.0.2", "10.0.0.2:7946"],
  ["member-failed", "10.0.0.2", "10.0.0.2:7946"],
  ["member-update", "::1", "[::1]:7946"],
  ["member-reap", "::1", "[::1]:7946"],
  ["member-suspect", "::1", "[::1]:7946"],
  ["member-refuted", "::1", "[::1]:7946"],
] as const)("fields of the JSON log for %s", (event, address, endpoint) => {
  emitMember(node, event, memberRecord("b", { address }));
  expect(lastFields).toEqual({ event, member: "b", address: endpoint });
});

test("the result of a vote on a name: only a majority for this agent is no warning", () => {
  node.emit("name-vote", { responses: 3, matching: 2, keep: true });
  node.emit("name-vote", { responses: 3, matching: 1, keep: false });
  node.emit("name-vote", { responses: 0, matching: 0, keep: true });
  expect(lines).toEqual([
    "INFO serf: majority in name conflict resolution [2 / 3]",
    "WARN serf: minority in name conflict resolution [1 / 3]: most members list another address under this agent's name",
    "WARN serf: no member responded to the name conflict vote; both agents keep the name",
  ]);
});

test("isolation and reconnection; nothing is logged after the end", () => {
  const me = node.local();
  showMembers(node, [memberRecord("b", { status: "failed", state: "dead" }), me]);
  node.emit("isolated");
  node.emit("reconnected");
  showMembers(node, [memberRecord("b", { status: "left", state: "left" }), me]);
  node.emit("isolated");
  expect(lines).toEqual([
    "WARN serf: no other member can be reached; still trying",
    "INFO serf: other members can be reached again",
    "INFO serf: no other member is left in the pool",
  ]);
  stop();
  node.emit("isolated");
  expect(lines).toHaveLength(3);
  expect(node.listenerCount("isolated")).toBe(0);
});

test("each name and address in conflict, and each peer and reason of a refused merge, is logged", () => {
  const conflict = (name: string, claimed: string) =>
    node.emit("conflict", { name, own: false, held: "10.0.0.2:7946", claimed });
  for (const [name, claimed] of ["b 10.0.0.9:1", "c 10.0.0.9:1", "b 10.0.0.8:1"].map((line) => line.split(" ")))
    conflict(name!, claimed!);
  for (const [peer, reason] of ["10.0.0.9:1 old", "10.0.0.8:1 old", "10.0.0.9:2 new"].map((line) => line.split(" ")))
    node.emit("merge-refused", { peer: peer!, reason: reason! });
  expect(lines).toHaveLength(6);
});

test("a mass failure has a line for each member, and a bounded number of explanations", () => {
  vi.useFakeTimers({ toFake: ["performance"] });
  const failed = memberRecord("b", { status: "failed", state: "dead" });
  node.why = () => ({ name: "b", member: failed, evidence: [], summary: "failed because" });
  for (let i = 0; i < 300; i++) emitMember(node, "member-failed", failed);
  const count = (text: string) => lines.filter((line) => line.includes(text)).length;
  expect([count("EventMemberFailed"), count("failed because")]).toEqual([300, 100]);
});
