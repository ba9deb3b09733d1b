/** Real processes behind a firewall that passes only TCP. They run the bundle in `dist`. */
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { NodeOptions } from "hearsay";
import { describe, expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { canNetns, hasSerf, mendedMs, Pool, waitFor } from "../harness.ts";
import { Network } from "../network.ts";

const program = fileURLToPath(new URL("reporting-member.mjs", import.meta.url));
const current = fileURLToPath(new URL("../..", import.meta.url));
const key = Buffer.alloc(32, 1).toString("base64");
const seedOf = ({ hosts }: Network) => `${hosts[0]!.address}:7946`;

async function start(pool: Pool, network: Network, index: number, more: NodeOptions = {}, checkout = current) {
  const { address, enter } = network.hosts[index]!;
  const seeds = index === 0 ? [] : [seedOf(network)];
  const options = { name: `m${index}`, bind: `${address}:7946`, seeds, keys: [key], ...more };
  const child = pool.run([...enter, process.execPath, program, checkout, JSON.stringify(options)]);
  const lines = new Set<string>();
  createInterface(child.stdout!).on("line", (line) => lines.add(line));
  await waitFor(() => lines.has("ready"));
  return { child, lines, run: (command: string) => child.stdin!.write(`${command}\n`) };
}
type Member = Awaited<ReturnType<typeof start>>;

function untilAllPrint(members: readonly Member[], ...expected: string[]) {
  const havePrinted = () => {
    for (const { run } of members) run("report");
    return members.every(({ lines }) => expected.every((line) => lines.has(line)));
  };
  return waitFor(havePrinted, mendedMs, () => `${expected}:\n${members.map(({ lines }) => [...lines]).join("\n")}`);
}

const linesOf = (members: readonly Member[], pattern: RegExp) =>
  members.flatMap(({ lines }) => [...lines].filter((line) => pattern.test(line)));

describe.skipIf(!hasSerf || !canNetns).concurrent("without UDP", () => {
  it("members learn of a tag, an event, a query, a leave, a crash and a frozen process", async () => {
    await using network = new Network(5);
    await using pool = new Pool("tcp");
    network.blockUdp();
    const all: Member[] = [];
    for (let i = 0; i < 5; i++) all.push(await start(pool, network, i, { hostGraceMs: 2000, isolate: i === 1 }));
    const [first, isolated, frozen, crashing, leaver] = all as [Member, Member, Member, Member, Member];
    await untilAllPrint(all, "alive 4", "reason udp-unreachable");

    first.run("tag");
    isolated.run("event");
    isolated.run("query");
    await untilAllPrint(all.slice(1), "member-update m0", "user-event deploy");
    await untilAllPrint([isolated], ...all.map((_, i) => `answer m${i}`));
    leaver.run("leave");
    await untilAllPrint(all.slice(0, 4), "member-leave m4");
    crashing.child.kill("SIGKILL");
    await untilAllPrint(all.slice(0, 3), "member-failed m3");
    frozen.child.kill("SIGSTOP");
    await untilAllPrint([first, isolated], "member-failed m2");
    expect(linesOf(all, /member-failed m[014]/)).toEqual([]);
  });

  it("the last release and a Serf agent stay members, and get no frame that they do not know", async () => {
    const checkout = await released();
    await using network = new Network(4);
    await using pool = new Pool("tcp-mixed");
    network.blockUdp();
    const first = await start(pool, network, 0);
    const serf = await pool.serf({ host: network.hosts[3]!, join: seedOf(network), encrypt: key });
    const all = [first, await start(pool, network, 1), await start(pool, network, 2, {}, checkout)];
    await untilAllPrint(all, "alive 3", "reason udp-unreachable");
    first.run("query");
    await untilAllPrint([first], "answer m1");
    for (const { lines } of all) lines.delete("alive 3");
    await untilAllPrint(all, "alive 3");
    expect(linesOf(all, /member-failed|unknown-type|malformed/)).toEqual([]);
    expect(serf.output).not.toMatch(/unknown type|invalid msgType|EventMemberFailed/i);
  });
});
