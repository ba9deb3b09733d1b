/** Connects a command to a member of an application's pool, at its gossip port. The command does not join that pool. */

import type { ReachedMember } from "@hearsay/agent/cli/client/rpc-connection";
import type { Call } from "@hearsay/agent/cli/spec";
import type { Welcome } from "@hearsay/agent/health/greeting";
import { RpcClient, RpcError } from "@hearsay/agent/rpc/client/client";
import { type Codec, type Endpoint, formatEndpoint } from "@hearsay/core";
import { greet, SessionStream } from "@hearsay/features/terminals/node/terminal";
import { hasAccountSecret } from "@hearsay/node/keys/account-secret";
import { resolveTarget, systemResolver } from "@hearsay/node/network/resolve";
import { parseTarget } from "@hearsay/node/network/target";
import { checkBindRange, checkSeeds } from "@hearsay/node/options/address-options";
import { applyLoopbackRule } from "@hearsay/node/options/loopback-rule";
import { DEFAULT_PORT, poolSettings } from "@hearsay/node/options/options";
import { withPorts } from "@hearsay/node/options/port-range";
import { codecFor, keyringOf } from "@hearsay/node/platform/shared-parts";
import { readOptions } from "../app/options-from-env.ts";

/** Wait for further members after the first answer: ms. Higher values can find a better member, but a silent address then delays each command. */
const OTHERS_MS = 300;
/** Most addresses of one DNS name that are greeted. Each costs a connection for each port of the range. */
const MAX_ADDRESSES = 8;
const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

interface Pool {
  readonly codec: Codec;
  readonly targets: readonly string[];
}
type Greeted = Welcome & { readonly at: Endpoint };

/** Rejects with RpcError UNREACHABLE if no member answers, and with the errors of the application's variables. */
export async function reachMember(call: Call): Promise<ReachedMember> {
  const { codec, targets } = poolOf(call);
  const name = call.flags.text("node");
  const answers = await greetAll(codec, targets, name);
  const named = answers.find((answer) => answer.name === name);
  const first = await open(codec, named ?? preferred(answers));
  if (name === undefined || named) return first;

  await using client = first.client;
  const member = (await client.members()).find((one) => one.name === name);
  if (!member) throw new Error(`${first.name} lists no member named "${name}"`);
  const [answer] = await greetAll(codec, [formatEndpoint(member)], name).catch(({ message }: Error) => {
    throw new RpcError("UNREACHABLE", `${first.name} lists ${name} as ${member.status}; ${message}`);
  });
  if (answer!.name !== name) throw new RpcError("UNREACHABLE", `${answer!.name} has the address of ${name} now`);
  return open(codec, answer!);
}

function poolOf({ flags, io, command }: Call): Pool {
  // Without a main script, the working directory selects the project.
  if (io.ownsProcess) process.argv.splice(1);
  const given = checkSeeds(
    "-seeds",
    flags.texts("seeds").flatMap((list) => list.split(",")),
  );
  const {
    bind,
    seeds,
    label = "",
    ...options
  } = readOptions({
    ...io.env,
    HEARSAY_SEEDS: given.join() || io.env.HEARSAY_SEEDS,
  });
  const { host, first, last } = checkBindRange("HEARSAY_BIND", bind, DEFAULT_PORT);
  const ports = first === last ? `${first || DEFAULT_PORT}` : `${first}-${last}`;
  const local = first === 0 ? [] : [withPorts(LOOPBACK[host] ?? host, ports)];
  const remote = seeds.map((seed) => withPorts(seed, ports));
  // A dead container must not pass its health check through a seed.
  const isLocal = command.name === "health" && flags.text("node") === undefined;
  const targets = given.length > 0 ? remote : isLocal ? local : [...new Set([...local, ...remote])];
  const address = formatEndpoint({ address: host, port: 0 });
  const checked = poolSettings({ ...options, seeds: remote, bind: address, label: flags.text("label") ?? label }, []);
  // A command that finds nothing must not create the secret.
  if (checked.usesAccountKey && !hasAccountSecret())
    throw new RpcError("UNREACHABLE", "HEARSAY_ENCRYPT_KEY is not set, and no program has run under this account");
  const settings = applyLoopbackRule(checked);
  return { codec: codecFor(settings, keyringOf(settings.keys)), targets };
}

/** Resolves to at least one answer. @param wanted its answer ends the wait for others */
async function greetAll(codec: Codec, targets: readonly string[], wanted: string | undefined): Promise<Greeted[]> {
  const answers: Greeted[] = [];
  const problems: string[] = [];
  const open = new Set<AbortController>();
  let timer: NodeJS.Timeout | undefined;
  await new Promise((end) => {
    const greetOne = async (at: Endpoint) => {
      const greeting = new AbortController();
      open.add(greeting);
      try {
        const welcome = await greet(codec, at, greeting.signal);
        answers.push({ ...welcome, at });
        timer ??= setTimeout(end, OTHERS_MS);
        if (welcome.name === wanted) end(undefined);
      } catch (error) {
        const { code, message } = error as NodeJS.ErrnoException;
        if (code !== "ECONNREFUSED") problems.push(`${formatEndpoint(at)}: ${message}`);
      }
    };
    const greetTarget = (target: string) =>
      endpointsOf(target).then(
        (endpoints) => Promise.all(endpoints.map(greetOne)),
        ({ message }: Error) => problems.push(message),
      );
    void Promise.all(targets.map(greetTarget)).then(end);
  });
  clearTimeout(timer);
  for (const greeting of open) greeting.abort();
  if (answers.length > 0) return answers;
  const nothing = targets.length > 0 ? `nothing is listening at ${targets.join(", ")}` : "its address is unknown";
  throw new RpcError("UNREACHABLE", problems[0] ?? nothing);
}

async function endpointsOf(target: string): Promise<Endpoint[]> {
  const found = await resolveTarget(target, { resolver: systemResolver(), defaultPort: DEFAULT_PORT, reach: "both" });
  const { lastPort } = parseTarget(target) as { readonly lastPort?: number };
  const rangeOf = ({ address, port }: Endpoint) =>
    Array.from({ length: (lastPort ?? port) - port + 1 }, (_, i) => ({ address, port: port + i }));
  return found.slice(0, MAX_ADDRESSES).flatMap(rangeOf);
}

/** Of the members that serve the most commands, the oldest: a newer one may still lack data, and has seen fewer failures. */
function preferred(answers: readonly Greeted[]): Greeted {
  const rank = ({ access }: Greeted) => ["none", "diagnosis", "data"].indexOf(access);
  return answers.toSorted((a, b) => rank(b) - rank(a) || b.ageMs - a.ageMs)[0]!;
}

async function open(codec: Codec, { name, at, session }: Greeted): Promise<ReachedMember> {
  if (session === undefined) throw new Error(`${name} answers no commands, because its option remoteCommands is off`);
  return { name, address: formatEndpoint(at), client: await RpcClient.over(new SessionStream(codec, at, session)) };
}
