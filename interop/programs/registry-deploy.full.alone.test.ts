/**
 * Rolling restarts of the guide's service registry under load, against the built package in `dist`: three hosts with round trips of 20 ms,
 * and 6,000 shared keys. Runs alone: the program gives a request 2 s, and its peers 1 s to learn of a stop.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { needs } from "../../tests/needs.ts";
import { isFullTier } from "../../tests/tiers.ts";
import { canNetns, launch, mayEnd, sleep, waitFor } from "../harness.ts";
import { canLink, type Host, Network } from "../network.ts";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, startIn } = printedPrograms("registry-deploy");
const FILE = "registry.mts";
const ROUNDS = isFullTier ? 10 : 1;
const PORT = 3000;
/** A server that lacks the pool's keys says "Hello" instead. */
const GREETING = "Welcome";
const needsLinks = needs("network namespaces, /dev/net/tun, vde-switch and vde-wirefilter", canNetns && canLink);

/** Starts a program that ends with its input. `end` resolves to the program's lines. */
function startPiped(line: readonly string[]) {
  const child = mayEnd(launch(line));
  let output = "";
  for (const stream of [child.stdout!, child.stderr!]) stream.on("data", (data) => (output += data));
  const closed = once(child, "close");
  return {
    write: (text: string) => child.stdin!.write(`${text}\n`),
    hasPrinted: (text: string) =>
      waitFor(
        () => output.includes(text),
        undefined,
        () => output,
      ),
    async end(): Promise<string[]> {
      child.stdin!.end();
      expect(await closed, output).toEqual([0, null]);
      return output.trim().split("\n");
    },
    [Symbol.dispose]: () => void child.kill("SIGKILL"),
  };
}

async function stop({ child }: Terminal): Promise<void> {
  child.kill("SIGTERM");
  expect(await once(child, "close")).toEqual([0, null]);
}

test(`no request fails or is repeated in ${ROUNDS} rolling restarts`, { ...needsLinks, timeout: 900_000 }, async () => {
  await using network = new Network(3);
  const { hosts, hub } = network;
  await network.link(hosts.slice(0, 1), hosts.slice(1), { roundTripMs: 20 });
  await network.link(hosts.slice(1, 2), hosts.slice(2), { roundTripMs: 20 });
  save(FILE, textAfter("docs/guides/service-registry.md", FILE));
  const key = `HEARSAY_ENCRYPT_KEY=${randomBytes(32).toString("base64")}`;
  const inHub = (file: string, ...args: string[]) =>
    startPiped([...hub.enter, "env", key, process.execPath, join(root, "interop/programs", file), ...args]);
  const urlsOf = (some: readonly Host[]) => some.map(({ address }) => `http://${address}:${PORT}`).join(" ");
  const terminals: Terminal[] = [];
  const names = new Set<string>();
  async function startServer(index: number, round: number): Promise<Terminal> {
    // One of the servers gets a new name at each start, as a container does.
    const name = index === 1 ? `web-1-${round}` : `web-${index}`;
    const seeds = `HEARSAY_SEEDS=${(round === 0 ? [hub] : hosts).map(({ address }) => address)}`;
    const terminal = startIn(FILE, [...hosts[index]!.enter, "env", key, seeds, "node", FILE, name, PORT].join(" "));
    terminals.push(terminal);
    names.add(name);
    await shows(terminal, "other healthy servers");
    return terminal;
  }

  using writer = inHub("registry-keys.mjs", hub.address, GREETING);
  await writer.hasPrinted("written");
  const servers = await Promise.all(hosts.map((_, index) => startServer(index, 0)));
  expect(await writer.end()).toEqual(["written"]);
  using clients = inHub("registry-load.mjs", GREETING);
  clients.write(urlsOf(hosts));
  await clients.hasPrinted("started");

  for (let round = 1; round <= ROUNDS; round++)
    for (const [index, host] of hosts.entries()) {
      await sleep(500);
      clients.write(urlsOf(hosts.filter((other) => other !== host)));
      await stop(servers[index]!);
      servers[index] = await startServer(index, round);
      clients.write(urlsOf(hosts));
    }
  await sleep(500);

  const lines = await clients.end();
  const answers: Record<string, number> = JSON.parse(lines.pop()!);
  expect(lines).toEqual(["started"]);
  const expected = [...names].flatMap((name) => [`balancer ${name}`, `ring ${name}`]);
  expect(Object.keys(answers).sort()).toEqual(expected.sort());
  for (const server of servers) await stop(server);
  // A server prints a line for each request that it repeats, and for each warning.
  const hasOtherLines = (output: string) => /^(?!other healthy servers)./m.test(output);
  expect(terminals.map(({ output }) => output).filter(hasOtherLines)).toEqual([]);
});
