/** What each command asks of an agent with each of its flags, and what it prints. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Explanation } from "hearsay";
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { MEMBER_FLAGS } from "../../../../hearsay/src/commands/specs.ts";
import { CliStand, IN_ZONE } from "../../../test/cli.ts";
import { COMMAND_SPECS, main } from "../../../test/composed.ts";
import { examples, show, showReading, showWriteTime } from "../../../test/examples.ts";
import { changeMembers, showCoordinates } from "../../../test/members.ts";
import { inZone } from "../../../test/pool.ts";
import { recording } from "../../../test/recording.ts";
import { noteRpcValues } from "../../../test/rpc-values.ts";
import { noteTimers } from "../../../test/sleeps.ts";
import { RpcConnection } from "../../rpc/client/connection.ts";
import type { Command } from "../../rpc/commands/command.ts";
import { COMMANDS } from "../../rpc/commands/commands.ts";
import { VERSION } from "../../version.ts";
import { RPC_FLAGS } from "../client/rpc-connection.ts";

/** `FOLDER` is a folder with the file `notes`. */
const LINES = `
aggregate set -round=500ms -epoch=30 load 2.5
aggregate get load
aggregate get -format=json load
aggregate get -scope=zone load
aggregate list
aggregate list -format=json
aggregate unset load
alive
alive -self -tag=role=web
alive -format=json
channel publish -json news {"a":1}
channel publish -scope=region news text
channel publish -scope=all news -text
counter add hits
counter add -scope=region -ttl=90s hits 5
counter add -scope=all -format=json hits -3
counter get hits
counter get -scope=region hits
counter get -scope=all -format=json hits
counter list
counter list -scope=region
counter list -scope=all -format=json
counter delete hits
counter add -wait -timeout=2s hits
counter delete -wait -timeout=2s hits
counter delete -scope=region hits
counter delete -scope=all -format=json hits
devices
devices -format=json
event deploy
event -coalesce=false -scope=region deploy v1.5
event -scope=all deploy -x
fetch report
fetch -version=2 -pin report
fetch -o=- report
files
files -format=json
files -remove=report
files -remove=report -version=2
files -withdraw=report
force-leave n3
force-leave -prune n3
force-leave n33
health
health -live -connected -format=json
identity show
identity show -format=json
identity show FOLDER/identity
identity revoke -authority=FOLDER/identity KEY
identity revoke -authority=FOLDER/identity -print KEY
identity forget n2
identity forget -authority=FOLDER/identity n2
info
info -format=json
info -format=prometheus
info -format=prometheus -serf-names
join 10.0.0.2 10.0.0.9:7000
join -replay 10.0.0.2
join 10.0.0.9
keys -list
keys -list -format=json
keys -list -scope=all
keys -install=AAAAAAAAAAAAAAAAAAAAAA==
keys -use=AAAAAAAAAAAAAAAAAAAAAA==
keys -remove=AAAAAAAAAAAAAAAAAAAAAA== -force
members
members -status=alive -name=n. -tag=role=w.b -role=w.+
members -detailed
members -format=json -name=n3
owner some-key
owner -tag=role=web -count=2 -format=json some-key
publish FOLDER/notes
publish -name=report -version=2 -scope=all FOLDER/notes
query uptime
query -node=n1 -node=n2 -tag=role=web -timeout=20s -end-early -no-ack -relay-factor=2 uptime now
query -scope=region uptime
query -end-early -scope=all -format=json uptime
reachability
reachability -verbose
rollout start app 1.5
rollout start -stages=5%,100% -healthy=95% -for=10m -at-least=3 -most=errors=0.5 -apply-timeout=1h -require-files app 1.5
rollout status
rollout status app
rollout status -format=json app
rollout pause app
rollout resume app
rollout stop app
rollout back app
rollout rollback app
rollout wait other
rollout key
rtt n2
rtt n2 n3
state set -ttl=90s k text
state set -json -shared k [1,2]
state set -scope=region k text
state set -scope=all -file=FOLDER/notes k
state get k
state get -member=n1 -format=json k
state get -shared k
state get -scope=region k
state get -scope=all k
state list
state list -shared
state list -scope=all -prefix=k -format=json
state list -member=n1 -prefix=k -format=json
state delete k
state set -wait -timeout=2s k text
state delete -wait -timeout=2s k
state delete -shared k
state delete -scope=region k
state delete -scope=all k
status
status -format=json
tags -set=dc=eu -set=role=db -delete=rack
why n3
COLUMNS=40 why n3
why n4
why -format=json n3
zones
zones -format=json
leave
`
  .trim()
  .split("\n");

/** They need no agent, or they run until Ctrl-C. All have tests of their own. */
const OTHERS = [
  "agent",
  "completion",
  "debug",
  "demo",
  "device",
  "keygen",
  "lab",
  "monitor",
  "plan",
  "shell",
  "sim",
  "token",
  "top",
];
const ALSO_OTHERS = [
  "dashboard",
  "validate",
  "version",
  "channel listen",
  "identity init",
  "identity issue",
  "state watch",
];

const SERF_COMMANDS = [
  "handshake",
  "auth",
  "members",
  "members-filtered",
  "join",
  "force-leave",
  "leave",
  "tags",
  "stats",
  "stream",
  "monitor",
  "stop",
  "get-coordinate",
  "event",
  "query",
  "respond",
  "install-key",
  "use-key",
  "remove-key",
  "list-keys",
];

const TIME = new Date(2026, 10, 22, 9, 5, 3, 70);
const HOUR_MS = 3_600_000;
const KEY = "K".repeat(43);
const KEYS = [Buffer.alloc(16, 1).toString("base64"), Buffer.alloc(16).toString("base64")];
const ELSEWHERE = { name: "far", tags: { zone: "us" }, levels: {} };
const MEMBERS = [...IN_ZONE, { ...inZone("n3"), hasFailed: true as const }, ELSEWHERE].map((member) => ({
  ...member,
  keys: KEYS,
  // The evidence of `fill` is made up, so no other member must add to it.
  remoteCommands: false,
}));

const folder = mkdtempSync(join(tmpdir(), "hearsay-commands-"));
writeFileSync(join(folder, "notes"), "some notes\n");
beforeAll(() => main(["identity", "init", join(folder, "identity")], { out: () => {}, err: () => {}, env: {} }));
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});
afterAll(() => rmSync(folder, { recursive: true }));

test("all commands and flags", async () => {
  vi.useFakeTimers({ toFake: ["Date"], now: TIME });
  const calls: string[] = [];
  await using stand = await CliStand.open(MEMBERS, (host) => recording(host, calls));
  fill(stand);
  const requests = vi.spyOn(RpcConnection.prototype, "call");
  const waitingTimers = noteTimers();
  const connections = () => process.getActiveResourcesInfo().filter((name) => name === "TCPSocketWrap").length;
  const before = connections();
  let record = "";
  for (const line of LINES) {
    calls.length = 0;
    requests.mockClear();
    const printed = await run(stand, line);
    // Most commands have the same time limit.
    const slow = requests.mock.calls.flatMap(([{ command, limitMs }]) =>
      limitMs === undefined ? [] : [`${command} may take ${limitMs / 1000} s`],
    );
    record += `$ ${line}\n${[...calls, ...new Set(slow)].map((call) => `> ${call}\n`).join("")}${printed}\n`;
  }
  await expect(sameAnywhere(record)).toMatchFileSnapshot("all-commands.txt");
  // Nothing keeps the process alive after a command.
  expect(waitingTimers()).toEqual([]);
  await expect.poll(connections).toBeLessThanOrEqual(before);
  expect(process.listenerCount("SIGINT")).toBe(0);
});

test("the requests and answers on the wire", async () => {
  vi.useFakeTimers({ toFake: ["Date"], now: TIME });
  await using stand = await CliStand.open(MEMBERS);
  fill(stand);
  const values = noteRpcValues();
  let record = "";
  // The end of a query races with its records. `rpc/vectors.slow.test.ts` has the bytes of queries.
  for (const line of LINES.filter((line) => !/^(query|reachability)/.test(line))) {
    values.length = 0;
    await run(stand, line);
    record += `$ ${line}\n${values.join("")}\n`;
  }
  // `TIME` depends on the time zone.
  record = record.replace(/\b\d{13}\b/g, (ms) => `${Number(ms) - TIME.getTime()} ms from now`);
  await expect(sameAnywhere(record)).toMatchFileSnapshot("rpc-values.txt");
});

test("a Serf agent", async () => {
  const commands = COMMANDS as Map<string, Command>;
  const all = [...commands];
  for (const [name] of all) if (!SERF_COMMANDS.includes(name)) commands.delete(name);
  try {
    await using stand = await CliStand.open(MEMBERS, (host) => Object.assign(host, { operations: [] }));
    const errors = new Set<string>();
    for (const line of LINES) {
      const printed = await run(stand, line);
      if (/Serf|Unsupported/.test(printed)) errors.add(printed);
    }
    const record = [...errors].join("");
    await expect(sameAnywhere(record)).toMatchFileSnapshot("serf-agent.txt");
  } finally {
    for (const [name, command] of all) commands.set(name, command);
  }
});

/** What a command line prints, errors after `!`. */
async function run(stand: CliStand, line: string): Promise<string> {
  const [, width, command] = /^(?:COLUMNS=(\d+) )?(.*)$/.exec(line)!;
  const words = command!.split(" ").map((word) => word.replace("FOLDER", folder).replace("KEY", KEY));
  const { code, out, err } = await stand.run(words, width === undefined ? {} : { columns: Number(width) });
  return `${out}${err === "" ? "" : `! ${err}`}${code === 0 ? "" : `exit code ${code}\n`}`;
}

/** Without what depends on the machine, the version or chance. */
function sameAnywhere(text: string): string {
  return text
    .replaceAll(folder, "FOLDER")
    .replaceAll(KEY, "KEY")
    .replaceAll(VERSION, "VERSION")
    .replace(/\/\S*\/hearsay-files-\w+\/\d+\.new/g, "UPLOAD")
    .replace(/[\w-]{43,}/g, "RANDOM")
    .replace(/\d\.\d\d sec/g, "N sec")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, (time) => new Date(time).toLocaleString("sv"));
}

test("the list above has every command and flag that asks an agent", () => {
  const specs = COMMAND_SPECS.flatMap((spec) => spec.verbs ?? [spec]);
  const missing = specs
    .filter(({ name }) => ![...OTHERS, ...ALSO_OTHERS].includes(name))
    .flatMap(({ name, flags }) => {
      const lines = LINES.filter((line) => `${line} `.startsWith(`${name} `));
      const own = flags
        .filter((flag) => ![...RPC_FLAGS, ...MEMBER_FLAGS].includes(flag))
        .map((flag) => ` -${flag.name}`);
      return ["", ...own].filter((flag) => !lines.some((line) => line.includes(flag))).map((flag) => name + flag);
    });
  expect(missing).toEqual([]);
});

/** Gives the agent something to show. Each number is there once, so that a wrong one is noticed. */
function fill({ host, node, pool }: CliStand): void {
  const stats = host.stats.bind(host);
  host.stats = () => ({ ...stats(), runtime: { os: "linux" } });
  const isolated = { code: "isolated", severity: "warning", message: "all other members have failed" } as const;
  host.health = () => ({ live: true, ready: true, reasons: [isolated] });
  // Figures that depend on the protocol's timing are fixed.
  const counts = {
    left: 103,
    healthScore: 104,
    memberTime: 3,
    eventTime: 1,
    queryTime: 1,
    encrypted: false,
    watchers: 3,
    memberQueue: 108,
    intentQueue: 109,
    eventQueue: 110,
    queryQueue: 111,
    coordinateResets: 113,
    drops: {},
    packetsSent: 115,
    packetsReceived: 116,
    bytesSent: 117,
    bytesReceived: 118,
    streamsSent: 119,
    streamsReceived: 120,
    statePacketsSent: 7,
    statePacketsReceived: 6,
    stateBytesSent: 700,
    stateBytesReceived: 600,
  };
  const measured = node.stats();
  node.stats = () => ({ ...measured, ...counts });
  showReading(node);
  showWriteTime(node, TIME);

  pool.keepPacketOrder();
  pool.answer("n2", "uptime", "3 days\n");
  const place = (x: number) => ({ vec: [x, 0, 0, 0, 0, 0, 0, 0], error: 0.1, adjustment: 0, height: 0.001 });
  showCoordinates(node, { n1: place(0), n2: place(0.01), n3: place(0.05) });
  // Both sign their claims; n2 takes no revocations.
  changeMembers(node, {
    n1: { reservedTags: { hs: "11ir" } },
    n2: { reservedTags: { hs: "i" } },
    n3: { reservedTags: {} },
  });
  // Later commands need n3 as it is.
  node.forceLeave = async () => {};
  Object.assign(node.identity, { revoke: async () => {}, forget: async () => {} });

  const later = (ms: number) => new Date(TIME.getTime() + ms);
  const explanation = {
    name: "n3",
    member: node.member("n3"),
    summary: "failed at 09:05:03: no answer to a direct ping",
    evidence: [
      { type: "joined", from: "n2", incarnation: 1, time: TIME, at: 1 },
      { type: "suspected", from: "n2", remainingMs: 4000.0004, incarnation: 2, time: later(24 * HOUR_MS), at: 2 },
      { type: "dead", from: "n2", suspectedForMs: 4000, incarnation: 2, time: later(24 * HOUR_MS + 4000), at: 3 },
    ],
  };
  node.why = (name) => (name === "n3" ? (explanation as unknown as Explanation) : undefined);
  const shown = examples(TIME, join(folder, "notes"));
  show(node, shown);
  // `fetch -o` checks the content. The root of one chunk is the hash of a zero byte and the chunk.
  const root = createHash("sha256").update("\0some notes\n").digest("hex");
  Object.assign(node, { fetchFile: async () => ({ ...shown.files.at(-1), root }) });
}
