/** What one member with the cut detector checks, sends and decides. A whole cluster is in `cut-detector.slow.test.ts`. */
import { Rng } from "@hearsay/core";
import { CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { beforeEach, expect, test } from "vitest";
import { CutDetector } from "./cut-detector.ts";
import { CutMessageKind, decodeCutMessage, encodeEcho, encodeRecords, type RecordKind } from "./messages.ts";
import { ObserverRing } from "./observer-ring.ts";

const names = Array.from({ length: 60 }, (_, i) => `n${i}`);
const ring = new ObserverRing(() => ["me", ...names]);
/** The members that this one observes. */
const [x, y, ...rest] = ring.subjectsOf("me") as [string, string, ...string[]];
const observersOf = (subject: string) => ring.observersOf(subject).filter((name) => name !== "me");
const strangers = names.filter((name) => !ring.subjectsOf("me").includes(name) && !observersOf(x).includes(name));

let now: number;
let log: string[];
/** "kind receiver subject incarnation", and the observers if there are any. */
let sent: string[];
/** Members that answer no pings. */
let silent: Set<string>;
let incarnations: Map<string, number>;
let acks: (() => void)[];
let peers: CapablePeers;
let cuts: CutDetector;

const peerOf = (name: string, alive = true) => ({ name, endpoint: { address: name, port: 1 }, can: "o", alive });

beforeEach(() => {
  [now, log, sent, silent, incarnations, acks, peers] = [0, [], [], new Set(), new Map(), [], new CapablePeers()];
  cuts = new CutDetector({
    name: "me",
    rng: new Rng(1),
    peers,
    maxBytes: 1200,
    send({ address }, bytes) {
      const message = decodeCutMessage(bytes)!;
      if ("records" in message) {
        const kind = Object.entries(CutMessageKind).find(([, value]) => value === message.kind)![0];
        for (const { subject, incarnation, observers } of message.records)
          sent.push([kind, address, subject, incarnation, ...observers].join(" "));
      } else if ("seqNo" in message) {
        log.push(`pings ${address}`);
        const ack = encodeEcho(CutMessageKind.ack, message.seqNo);
        if (!silent.has(address)) acks.push(() => cuts.onMessage(peerOf(address), ack, now));
      }
    },
    actions: {
      probeTimeoutMs: 500,
      subject: (name) => {
        const peer = peers.find(name);
        return peer?.alive ? { endpoint: peer.endpoint, incarnation: incarnations.get(name) ?? 1 } : undefined;
      },
      remove(name, incarnation, observers) {
        log.push(`removes ${name} ${incarnation} by ${observers.length}`);
        know(name, false);
      },
      suspect: (name, incarnation) => log.push(`suspects ${name} ${incarnation}`),
      accept: ({ node }) => log.push(`accepts ${node}`),
      syncSoon: () => log.push("syncs"),
      usesCuts: () => true,
      isHealthy: () => true,
    },
  });
  for (const name of names) know(name);
});

function know(name: string, alive = true): void {
  peers.set(peerOf(name, alive));
  cuts.onPeer(name, now);
}

function receive(from: string, kind: RecordKind, subject: string, incarnation = 1, observers: string[] = []): void {
  cuts.onMessage(peerOf(from), encodeRecords(kind, [{ subject, incarnation, observers }]), now);
}

/** Runs all deadlines up to `end`. Returns what happened, with its time. */
function run(end: number): string[] {
  const lines: string[] = [];
  const take = () => lines.push(...log.splice(0).map((line) => `${now} ${line}`));
  for (let i = 0; i < 9999; i++) {
    for (const ack of acks.splice(0)) ack();
    take();
    if (acks.length > 0) continue;
    if (cuts.nextDeadline() > end) break;
    now = Math.max(now, cuts.nextDeadline());
    cuts.handleTimeout(now);
    take();
  }
  now = end;
  return lines;
}

const receiversOf = (kind: string, subject: string) =>
  new Set(
    sent
      .filter((line) => line.startsWith(`${kind} `) && line.split(" ")[2] === subject)
      .map((line) => line.split(" ")[1]!),
  );
const pinged = (lines: readonly string[]) =>
  new Set(lines.filter((line) => line.includes("pings")).map((line) => line.split(" ")[2]));

test("a request for a check is answered to 32 members at most", () => {
  for (const name of strangers.slice(0, 40)) receive(name, CutMessageKind.check, x);
  run(1000);
  expect([...receiversOf("reached", x)].sort()).toEqual(strangers.slice(0, 32).sort());
});

test("members that this one does not observe, or does not know, are not checked", () => {
  for (const name of [strangers[0]!, "unknown"]) receive("n1", CutMessageKind.check, name);
  expect([run(60_000), sent]).toEqual([[], []]);
});

test("an unreachable member is reported to those that have asked and to its other observers, with its latest incarnation", () => {
  silent.add(x);
  for (const [i, incarnation] of [3, 7, 5].entries()) receive(strangers[i]!, CutMessageKind.check, x, incarnation);
  run(4000);
  expect([...receiversOf("failed", x)].sort()).toEqual([...strangers.slice(0, 3), ...observersOf(x)].sort());
  expect(sent.filter((line) => line.startsWith("failed")).every((line) => line.endsWith(`${x} 7 me`))).toBe(true);
});

test("a check goes on if the member changes its tags meanwhile", () => {
  receive("n1", CutMessageKind.check, x);
  peers.set({ ...peerOf(x), can: "ot" });
  cuts.onPeer(x, now);
  run(1000);
  expect(sent).toEqual([`reached n1 ${x} 1 me`]);
});

test("about a member that is dead here, only those that have asked get a report", () => {
  silent.add(x);
  know(x, false);
  receive("n1", CutMessageKind.check, x, 4);
  run(4000);
  expect(sent).toEqual([`failed n1 ${x} 4 me`]);
});

test.each([
  [9999, 1],
  [10_000, 10],
])(
  "a silent member makes this one check all that it observes, again after ten seconds: at %i, %i members",
  (at, count) => {
    silent.add(x).add(y);
    const checkedAt = (start: number) => {
      now = start;
      receive(strangers[0]!, CutMessageKind.check, x);
      return pinged(run(start + 1500));
    };
    expect([...checkedAt(0)].sort()).toEqual([x, y, ...rest].sort());
    // Its other observers know of the first one from the member that has asked, and of the second one from this member.
    run(at);
    expect([receiversOf("check", x).size, [...receiversOf("check", y)].sort()]).toEqual([0, observersOf(y).sort()]);
    expect(checkedAt(at).size).toBe(count);
  },
);

/** All other observers of a member report that they do not reach it. */
const failAll = (subject: string) =>
  receive(observersOf(subject)[0]!, CutMessageKind.failed, subject, 1, observersOf(subject));
const removals = (lines: readonly string[]) => lines.filter((line) => line.includes("removes"));

test("failed members are removed together after two seconds", () => {
  failAll(x);
  failAll(y);
  expect(removals(run(2100))).toEqual([`2010 removes ${x} 1 by 9`, `2010 removes ${y} 1 by 9`]);
  expect([cuts.isOut(x), cuts.isOut(rest[0]!)]).toEqual([true, false]);
  // Other members get the reports with the incarnation that they are about.
  const reports = sent.filter((line) => line.startsWith("failed") && line.split(" ")[2] === x);
  expect(new Set(reports.map((line) => line.split(" ").slice(3).join(" ")))).toEqual(
    new Set([["1", ...observersOf(x)].join(" ")]),
  );
});

test("members that fail together do not save each other as observers, and none returns before the decision", () => {
  silent.add(x).add(y);
  failAll(x);
  receive(
    "n1",
    CutMessageKind.failed,
    y,
    1,
    observersOf(y).filter((name) => name !== x),
  );
  run(100);
  expect([x, y].map((name) => cuts.isOut(name))).toEqual([true, false]);
  expect(removals(run(2100))).toEqual([`2010 removes ${x} 1 by 9`, `2010 removes ${y} 1 by 8`]);
  expect(cuts.isOut(y)).toBe(true);
});

test("a failed member waits for one that only some do not reach, until another member has removed that one", () => {
  const other = strangers.find((name) => !ring.observersOf(name).some((one) => [x, "me"].includes(one)))!;
  receive("n1", CutMessageKind.failed, x, 1, observersOf(x).slice(0, 5));
  failAll(other);
  expect(removals(run(4000))).toEqual([]);
  know(x, false);
  expect([cuts.isOut(x), removals(run(4000))]).toEqual([true, [`4000 removes ${other} 1 by 10`]]);
  // The dead one holds up no other.
  const third = strangers.findLast((name) => !ring.observersOf(name).some((one) => [x, other, "me"].includes(one)))!;
  failAll(third);
  expect(removals(run(7000))).toEqual([`6010 removes ${third} 1 by 10`]);
});

test("reports about this member, an earlier incarnation or an unknown member, and those of removed members, do not count", () => {
  failAll("me");
  failAll("unknown");
  incarnations.set(y, 2);
  failAll(y);
  failAll(x);
  expect(removals(run(10_000))).toHaveLength(1);
  receive(x, CutMessageKind.failed, rest[0]!, 1, observersOf(rest[0]!));
  expect(run(20_000)).toEqual([]);
});

test("of a member that others do not reach, this one says whether it does: at once if it has checked it within five seconds", () => {
  const answer = (at: number) => {
    sent = [];
    now = at;
    receive("n1", CutMessageKind.failed, x, 1, observersOf(x).slice(0, 3));
    const pings = pinged(run(at + 10)).size;
    return [pings, receiversOf("reached", x).size, sent.some((line) => line.endsWith(`${x} 0 me`))];
  };
  expect(answer(0)).toEqual([1, 0, false]);
  // The check has ended after 250 ms. The reports expire after ten seconds.
  run(20_000);
  receive("n1", CutMessageKind.check, x);
  run(20_300);
  expect(answer(25_230)).toEqual([0, 4, true]);
  run(50_000);
  receive("n1", CutMessageKind.check, x);
  run(50_300);
  expect(answer(55_250)).toEqual([1, 0, false]);
  // What was true before a failure means nothing after it.
  run(80_000);
  receive("n1", CutMessageKind.check, x);
  run(80_300);
  for (const alive of [false, true]) know(x, alive);
  expect(answer(80_400)).toEqual([1, 0, false]);
});

test("a removed member that claims to be alive is checked again after ten seconds, unless it has returned", () => {
  failAll(x);
  run(3000);
  silent.add(x);
  receive("n1", CutMessageKind.check, x);
  const isChecked = (end: number) => pinged(run(end)).has(x);
  expect([isChecked(6999), isChecked(16_999)]).toEqual([true, false]);
  silent.clear();
  sent = [];
  expect([isChecked(20_000), sent.includes(`reached n1 ${x} 1 me`)]).toEqual([true, true]);
  silent.add(x);
  receive("n1", CutMessageKind.check, x);
  run(25_000);
  know(x);
  expect(isChecked(60_000)).toBe(false);
});

test("a member that has returned itself forgets whom it has removed, and gets the state of the pool", () => {
  failAll(x);
  run(3000);
  expect(cuts.isOut(x)).toBe(true);
  receive("n1", CutMessageKind.returned, "me");
  expect([run(3000), cuts.isOut(x)]).toEqual([["3000 syncs"], false]);
});

test("after a pause of this process, no member is suspected because its observers did not answer", () => {
  const suspectedAfter = (ms: number) => {
    const since = now;
    cuts.onProbeFailed(strangers[0]!, now);
    cuts.handleTimeout((now = since + ms));
    return log.splice(0).filter((line) => line.includes("suspects"));
  };
  expect([suspectedAfter(30_500), suspectedAfter(30_501)]).toEqual([[`suspects ${strangers[0]} 1`], []]);
});

test("a failed member waits for others for five seconds at most, and reports count for ten", () => {
  receive("n1", CutMessageKind.failed, x, 1, observersOf(x).slice(0, 5));
  failAll(strangers.find((name) => !ring.observersOf(name).some((one) => [x, "me"].includes(one)))!);
  expect(removals(run(10_000)).map((line) => line.split(" ")[0])).toEqual(["5010"]);
  const isRemoved = (pauseMs: number) => {
    const since = now;
    receive("n1", CutMessageKind.failed, y, 1, observersOf(y).slice(0, 4));
    run(since + pauseMs);
    receive("n1", CutMessageKind.failed, y, 1, observersOf(y).slice(4));
    return removals(run(since + 60_000)).length > 0;
  };
  expect([isRemoved(10_000), isRemoved(9900)]).toEqual([false, true]);
});
