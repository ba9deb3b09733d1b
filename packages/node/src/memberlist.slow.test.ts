import { afterEach, expect, test } from "vitest";
import type { Memberlist, MemberlistDelegate, MemberlistOptions } from "./api/memberlist-api.ts";
import { createMemberlist } from "./memberlist.ts";
import { until } from "./testing/fake-machine.ts";
import { recordingLogger } from "./testing/recording-logger.ts";

const open: Memberlist[] = [];
afterEach(async () => {
  await Promise.all(open.splice(0).map((node) => node.close()));
});

/** No member is declared failed, however busy the machine is. */
const longTimeouts = { probeIntervalMs: 60_000, probeTimeoutMs: 30_000, gossipIntervalMs: 20, settleIntervalMs: 100 };

async function start(name: string, options: MemberlistOptions = {}): Promise<Memberlist> {
  const node = await createMemberlist({
    bind: "127.0.0.1:0",
    profile: "local",
    config: longTimeouts,
    name,
    ...options,
  });
  open.push(node);
  return node;
}

const at = (node: Memberlist) => `${node.address}:${node.port}`;
const bytes = (text: string) => new TextEncoder().encode(text);
const text = (data: Uint8Array) => new TextDecoder().decode(data);

/** An application with a set of words: it forwards new words, and exchanges the whole set in push/pulls. */
class Words implements MemberlistDelegate {
  readonly words = new Set<string>();
  node: Memberlist | undefined;
  onMessage(payload: Uint8Array): void {
    const word = text(payload);
    if (this.words.has(word)) return;
    this.words.add(word);
    if (payload.length < 1000) this.node?.broadcast(payload);
  }
  localState(): Uint8Array {
    return bytes([...this.words].join(" "));
  }
  mergeRemoteState(state: Uint8Array): void {
    for (const word of text(state).split(" ")) this.words.add(word);
  }
}

test("meta, messages, gossip and state", async () => {
  const apps = [new Words(), new Words(), new Words()];
  apps[0]!.words.add("old");
  const a = await start("a", { meta: bytes("A"), delegate: apps[0]!, delegateVersions: [1, 2, 2] });
  const b = await start("b", { seeds: [at(a)], delegate: apps[1]!, delegateVersions: [1, 3, 2] });
  const c = await start("c", { seeds: [at(a)], delegate: apps[2]!, delegateVersions: [1, 2, 1] });
  const nodes = [a, b, c];
  for (const [i, node] of nodes.entries()) apps[i]!.node = node;
  await until(() => nodes.every((node) => node.stats().alive === 3));
  expect(text(c.member("a")!.meta)).toBe("A");
  expect(c.member("b")).toMatchObject({ state: "alive", delegateMin: 1, delegateMax: 3, delegateCur: 2 });
  await until(() => apps[2]!.words.has("old"), "state by push/pull");
  b.broadcast(bytes("new"));
  await until(() => apps[0]!.words.has("new") && apps[2]!.words.has("new"), "gossip");
  a.send("c", bytes("straight"));
  a.send("c", bytes("x".repeat(100_000)), { reliable: true });
  await until(() => apps[2]!.words.has("straight") && apps[2]!.words.has("x".repeat(100_000)), "messages");
  await a.setMeta(bytes("A2"));
  await until(() => text(c.member("a")!.meta) === "A2");
  // A leaving node still forwards messages. After it has left, its delegate is not called any more.
  const leaving = b.leave();
  b.broadcast(bytes("farewell"));
  b.send("a", bytes("goodbye"));
  await leaving;
  expect(() => b.broadcast(bytes("x"))).toThrow(expect.objectContaining({ code: "LEFT" }));
  await until(() => apps[0]!.words.has("goodbye") && apps[2]!.words.has("farewell"), "last words");
  await until(() => c.member("b")?.state === "left");
  expect(c.why("b")!.summary).toMatch(/^left at/);
});

test.each([
  ["", {}],
  [" with a label and encryption", { label: "pool", keys: [new Uint8Array(32)] }],
])("the largest broadcast that is accepted arrives%s", async (_how, options) => {
  const lengths: number[] = [];
  const a = await start("a", options);
  await start("b", { ...options, seeds: [at(a)], delegate: { onMessage: ({ length }) => void lengths.push(length) } });
  const isAccepted = (length: number) => {
    try {
      a.broadcast(new Uint8Array(length));
      return true;
    } catch {
      return false;
    }
  };
  let largest = 1400;
  while (!isAccepted(largest)) largest--;
  await until(() => lengths.length > 0, `a broadcast of ${largest} bytes`);
  expect(lengths[0]).toBe(largest);
});

test("the events of a member, and their levels in the log", async () => {
  const { logger, lines } = recordingLogger();
  const config = { ...longTimeouts, probeIntervalMs: 500, probeTimeoutMs: 400 };
  const a = await start("a", { logger, config });
  const events: string[] = [];
  for (const type of ["member-join", "member-update", "member-leave"] as const)
    a.on(type, ({ name, state, meta }) => events.push(`${type} ${name} ${state} ${text(meta)}`));
  for (const type of ["isolated", "reconnected"] as const) a.on(type, () => events.push(type));
  const b = await start("b", { meta: bytes("1") });
  await b.join([at(a)]);
  await until(() => a.members().length === 2);
  await b.setMeta(bytes("2"));
  await until(() => events.length === 2);
  await b.close();
  await until(() => events.length === 4);
  expect(events).toEqual(["member-join b alive 1", "member-update b alive 2", "member-leave b dead 2", "isolated"]);
  const where = `b ${at(b)}`;
  const notable = lines.filter(({ level, message }) => level !== "debug" && !/suspect|refuted/.test(message));
  expect(notable.map(({ level, message }) => `${level} ${message}`)).toEqual([
    `info member-join: a ${at(a)}`,
    `info member-join: ${where}`,
    `info member-update: ${where}`,
    `info member-leave: ${where}`,
    "warn isolated",
  ]);
});

test("broadcasts dropped from a full queue are reported", async () => {
  const warnings: string[] = [];
  const silent = () => {};
  const warn = (_: object, message: string) => void warnings.push(message);
  const a = await start("a", { logger: { trace: silent, debug: silent, info: silent, warn, error: silent } });
  const reports: object[] = [];
  a.on("dropped", (report) => reports.push(report));
  for (let i = 0; i < 4096; i++) a.broadcast(bytes(String(i)));
  expect(reports).toEqual([]);
  for (let i = 0; i < 10; i++) a.broadcast(bytes("more"));
  expect(a.stats()).toMatchObject({ messageQueue: 4096, drops: { "broadcast-queue-full": 10 } });
  await until(() => reports.length > 0);
  expect(reports[0]).toMatchObject({ reason: "broadcast-queue-full" });
  expect(warnings).toEqual([expect.stringContaining("more than 4096 broadcasts are queued")]);
});

test("impossible calls are refused at once", async () => {
  const a = await start("a", { insecure: true });
  expect(() => a.send("nobody", bytes("x"))).toThrow(expect.objectContaining({ code: "UNKNOWN_MEMBER" }));
  expect(() => a.broadcast(new Uint8Array(1400))).toThrow(expect.objectContaining({ code: "MESSAGE_TOO_LARGE" }));
  expect(() => a.broadcast("text" as unknown as Uint8Array)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  await expect(a.setMeta(new Uint8Array(513))).rejects.toMatchObject({ code: "META_TOO_LARGE" });
  await expect(createMemberlist({ meta: new Uint8Array(513) })).rejects.toMatchObject({ code: "META_TOO_LARGE" });
  await expect(createMemberlist({ delegateVersions: [2, 1, 2] })).rejects.toMatchObject({ option: "delegateVersions" });
  a.broadcast(new Uint8Array(1390));
  await a.close();
  expect(() => a.broadcast(bytes("x"))).toThrow(expect.objectContaining({ code: "CLOSED" }));
});

test("a merge can be refused, and both sides know why", async () => {
  const a = await start("a", {
    delegate: { acceptMerge: (members) => (members.some(({ name }) => name === "b") ? "no b here" : undefined) },
  });
  const refused: string[] = [];
  a.on("merge-refused", ({ reason }) => refused.push(reason));
  const b = await start("b");
  await b.join([at(a)]);
  await until(() => refused.length > 0);
  expect(refused[0]).toBe("no b here");
  expect(a.stats().alive).toBe(1);
});

test("calls from a delegate are refused while the machine waits for its answer, and allowed later", async () => {
  const codes = new Map<string, string>();
  const note = (what: string) => (error: { code: string }) => codes.set(what, error.code);
  const attempt = (what: string, act: () => void) => {
    try {
      act();
      codes.set(what, "went through");
    } catch (error) {
      note(what)(error as { code: string });
    }
  };
  let node: Memberlist | undefined;
  const a = await start("a", {
    delegate: {
      localState() {
        attempt("broadcast", () => node?.broadcast(bytes("x")));
        attempt("send", () => node?.send("a", bytes("x")));
        attempt("setHealthy", () => node?.setHealthy(true));
        return bytes(`${node?.members().length}`);
      },
      acceptMerge() {
        node?.setMeta(bytes("m")).catch(note("setMeta"));
        node?.leave().catch(note("leave"));
        return undefined;
      },
      mergeRemoteState: () => attempt("afterwards", () => node?.broadcast(bytes("fine"))),
    },
  });
  node = a;
  const words = new Words();
  const b = await start("b", { delegate: words });
  expect(await b.join([at(a)])).toEqual({ contacted: 1, failures: [] });
  await until(() => words.words.has("fine"));
  expect(words.words).toContain("1");
  const refused = ["broadcast", "send", "setHealthy", "setMeta", "leave"].map((what) => [what, "REENTRANT"]);
  expect(Object.fromEntries(codes)).toEqual({ ...Object.fromEntries(refused), afterwards: "went through" });
  expect(b.member("a")?.state).toBe("alive");
  await a.leave();
  await until(() => b.member("a")?.state === "left");
});

test("each callback gets the node, also during the start", async () => {
  const a = await start("a", { delegate: { localState: () => bytes("state") } });
  a.on("member-join", ({ name }) => a.send(name, bytes("welcome"), { reliable: true }));
  const given = new Map<string, Memberlist>();
  const b = await start("b", {
    seeds: [at(a)],
    delegate: {
      onMessage: (_payload, _from, node) => given.set("onMessage", node),
      mergeRemoteState: (_state, _join, node) => given.set("mergeRemoteState", node),
      acceptMerge: (_members, node) => void given.set("acceptMerge", node),
      localState(_join, node) {
        given.set("localState", node);
        return bytes("");
      },
    },
  });
  await until(() => given.size === 4);
  for (const node of given.values()) expect(node).toBe(b);
});

test("a named broadcast replaces the waiting one, also in a full queue", async () => {
  const a = await start("a");
  for (const word of ["x1", "y1", "x2", "x3"]) a.broadcast(bytes(word), { name: word[0]! });
  const app = new Words();
  await start("b", { seeds: [at(a)], delegate: app });
  await until(() => app.words.size >= 2 && a.stats().messageQueue === 0);
  expect([...app.words].sort()).toEqual(["x3", "y1"]);
  for (let i = 0; i < 5000; i++) a.broadcast(bytes("z"), { name: String(i % 4096) });
  expect(a.stats().drops).not.toHaveProperty("broadcast-queue-full");
  expect(() => a.broadcast(bytes("z"), { name: 1 as never })).toThrow("name must be a string, received 1");
});

test.each([
  ["too large", () => new Uint8Array(21 << 20), []],
  ["too large with its encryption", () => new Uint8Array(20 << 20), [new Uint8Array(16)]],
  ["a string", () => "state", []],
  ["a promise", async () => bytes("state"), []],
  ["missing", () => {}, []],
])("a local state that is %s is reported, and joins still work", async (_what, localState, keys) => {
  const { logger, lines } = recordingLogger();
  const options = { keys, compression: false, config: { ...longTimeouts, streamTimeoutMs: 60_000 } };
  const a = await start("a", { ...options, logger, delegate: { localState: localState as () => Uint8Array } });
  const reasons: string[] = [];
  a.on("dropped", ({ reason }) => reasons.push(reason));
  const b = await start("b", options);
  expect([await a.join([at(b)]), await b.join([at(a)])]).toMatchObject([{ contacted: 1 }, { contacted: 1 }]);
  expect(reasons).toContain("local-state-invalid");
  expect(lines.find(({ message }) => message.includes("localState must"))?.level).toBe("warn");
});
