/**
 * A member of a raw pool in a cluster of two real Alertmanagers.
 * The member receives the silences of the first by gossip and by push/pull, and gives them to the second.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { alertmanager, canNetns, mayEnd, mendedMs, Pool, waitFor } from "../harness.ts";
import { type Host, Network } from "../network.ts";

/**
 * Prints each member event, and the bytes of each message and state. It gives the last state that it has received to other
 * members, and leaves when its input ends.
 */
const MEMBER = `
import { createMemberlist } from ${JSON.stringify(new URL("../../dist/index.js", import.meta.url).href)};
const print = (kind, bytes) => console.log(kind, JSON.stringify(Buffer.from(bytes).toString("latin1")));
let state = new Uint8Array();
const node = await createMemberlist({
  name: "hearsay",
  bind: process.argv[1],
  seeds: [process.argv[2]],
  insecure: true,
  delegate: {
    onMessage: (payload) => print("message", payload),
    mergeRemoteState: (bytes) => print("state", (state = bytes.slice())),
    localState: () => state,
  },
});
node.on("member-leave", ({ address, state }) => console.log("gone", address, state));
process.stdin.resume().on("end", () => node.leave());`;

/** Calls the API of the Alertmanager on a host. Resolves to "" if it does not answer. */
async function api(host: Host, path: string, body?: object): Promise<string> {
  const post = body ? ["-H", "Content-Type: application/json", "-d", JSON.stringify(body)] : [];
  const [program, ...args] = [...host.enter, "curl", "-sf", "--noproxy", "*", ...post, `127.0.0.1:9093/api/v2/${path}`];
  return promisify(execFile)(program!, args).then(
    ({ stdout }) => stdout,
    () => "",
  );
}

async function silence(host: Host, comment: string): Promise<void> {
  const matchers = [{ name: "alertname", value: "Test", isRegex: false }];
  const times = { startsAt: new Date(), endsAt: new Date(Date.now() + 3_600_000) };
  expect(await api(host, "silences", { matchers, ...times, createdBy: "test", comment })).toContain("silenceID");
}

async function peersOf(host: Host): Promise<string[]> {
  const { cluster } = JSON.parse((await api(host, "status")) || "{}");
  return (cluster?.peers ?? []).map(({ address }: { address: string }) => address).sort();
}

describe.skipIf(!alertmanager || !canNetns)("Alertmanager", () => {
  test("lists a raw member, exchanges silences with it, and sees it leave", async () => {
    await using network = new Network(3);
    await using pool = new Pool("alertmanager");
    const [first, own, second] = network.hosts as [Host, Host, Host];
    const gossip = ({ address }: Host) => `${address}:9094`;
    const folder = mkdtempSync(join(tmpdir(), "hearsay-alertmanager-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const config = join(folder, "config.yml");
    writeFileSync(config, "{ route: { receiver: none }, receivers: [{ name: none }] }");

    let output = "";
    const run = (host: Host, line: readonly string[]) => {
      const child = pool.run([...host.enter, ...line]);
      for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (text) => (output += text));
      return child;
    };
    const until = (condition: () => boolean | Promise<boolean>) => waitFor(condition, mendedMs, () => output);
    const untilListed = (by: Host, ...hosts: readonly Host[]) =>
      until(async () => `${await peersOf(by)}` === `${hosts.map(gossip)}`);
    // Debian's build reads its templates from /usr/share, also if the package was only unpacked.
    const share = join(dirname(alertmanager!), "../share");
    const start = (host: Host, ...flags: readonly string[]) =>
      run(host, [
        "unshare",
        "--mount",
        "sh",
        "-c",
        '[ ! -d "$0" ] || mount --bind "$0" /usr/share; exec "$@"',
        share,
        alertmanager!,
        `--config.file=${config}`,
        `--storage.path=${join(folder, host.address)}`,
        "--web.listen-address=127.0.0.1:9093",
        `--cluster.listen-address=${gossip(host)}`,
        ...flags,
      ]);

    const firstProcess = start(first);
    await untilListed(first, first);
    await silence(first, "before the join");
    const member = run(own, [process.execPath, "--input-type=module", "-e", MEMBER, gossip(own), gossip(first)]);
    await untilListed(first, first, own);
    await until(() => /^state .*before the join/m.test(output));

    // Alertmanager's gossip of a silence ends after a few packets, which can all be lost.
    await until(async () => {
      await silence(first, "after the join");
      return /^message .*after the join/m.test(output);
    });

    // Only the raw member can give the silence to the second Alertmanager.
    firstProcess.kill("SIGKILL");
    await until(() => output.includes(`gone ${first.address} dead`));
    start(second, `--cluster.peer=${gossip(own)}`);
    await untilListed(second, own, second);
    await until(async () => (await api(second, "silences")).includes("before the join"));

    mayEnd(member).stdin!.end();
    await until(() => member.exitCode === 0);
    await untilListed(second, second);
  });
});
