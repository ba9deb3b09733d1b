/**
 * Event handlers written for Serf run unchanged. The same events are sent to a handler of a `serf agent` and to that of a Hearsay
 * agent with the same name. Environment and input must be identical, except for addresses, two additional variables, and the
 * order of tags, which is random in Serf.
 */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { RpcClient } from "../../packages/agent/src/rpc/client/client.ts";
import { type Agent, hasSerf, type Kind, mendedMs, Pool, runCli, serfMembers, sleep, waitFor } from "../harness.ts";

const directory = mkdtempSync(join(tmpdir(), "hearsay-handlers-"));
const script = join(directory, "handler.sh");
/** Writes one block per event, at once. Opens the standard streams by name, as many handlers do. */
const SCRIPT = `#!/bin/sh
out=$1
{
  echo "--- $SERF_EVENT"
  env -0 | grep -z '^SERF_' | sort -z | tr '\\0' '\\n'
  echo "stdin:"
  cat /dev/stdin
  echo "args: $#, in $(pwd)"
} > "$out.new"
cat "$out.new" >> "$out"
echo "answer to $SERF_QUERY_NAME" > /dev/stdout
echo "and more" >&2
`;

interface Told {
  /** Environment and input of the handler for each event. */
  readonly blocks: readonly string[];
  /** Answers to the query. */
  readonly answer: string;
  readonly stats: unknown;
}

/** Starts the agent under test in a new pool, causes all kinds of events, and ends the pool. */
async function story(kind: Kind): Promise<Told> {
  const out = join(directory, kind);
  await using pool = new Pool("handlers");
  const seen = () => {
    const text = existsSync(out) ? readFileSync(out, "utf8") : "";
    return pool.agents.reduce((rest, { address, name }) => rest.replaceAll(address, `address of ${name}`), text);
  };
  const until = (count: number) =>
    waitFor(
      () => blocksOf(seen()).length >= count,
      mendedMs,
      () => `${count} events; the handler saw:\n${seen()}`,
    );
  const flags = ["-event-handler", `${script} ${out}`, "-event-handler=user:other=true"];
  const tags = { role: "w\teb", "x.y-z": "1\n2" };
  const me = await (kind === "serf" ? pool.serf : pool.hearsay).call(pool, { name: "me", tags, flags });
  await until(1);

  const peer = await pool.serf({ name: "pe er", tags: { role: "d\tb" }, join: me });
  await until(2);

  const event = (...args: string[]) => runCli("serf", ["event", `-rpc-addr=${me.rpc}`, ...args]);
  let count = 2;
  for (const args of [["deploy now", "payload"], ["deploy", "two\nlines\n"], ["bare"], ["empty", ""]]) {
    await event("-coalesce=false", ...args);
    await until(++count);
  }
  // These are coalesced into one event, because they come at the same time.
  const [host, port] = me.rpc.split(":") as [string, string];
  await using client = await RpcClient.connect({ host, port: Number(port) });
  await Promise.all(["old", "new"].map((payload) => client.event("deploy", payload, { coalesce: true })));
  await until(++count);

  // The command waits until the timeout.
  const query = ["query", `-rpc-addr=${peer.rpc}`, "-timeout=10s", "-node=me", "-no-ack", "load", "question"];
  const answering = runCli("serf", query);
  await until(++count);

  await runCli("serf", ["tags", `-rpc-addr=${peer.rpc}`, "-set", "b=2,c=3"]);
  await until(++count);

  const mortal = await pool.serf({ name: "mortal", join: me });
  await until(++count);
  await mortal.kill();
  await until(++count);
  await runCli("serf", ["force-leave", "-prune", `-rpc-addr=${me.rpc}`, "mortal"]);
  await until(++count);
  const answer = await answering;
  await peer.leave();
  await until(++count);
  // No further event may follow.
  await sleep(1500);
  const { event_handlers: stats } = JSON.parse(await runCli("serf", ["info", "-format=json", `-rpc-addr=${me.rpc}`]));
  return { blocks: blocksOf(seen()), answer, stats: JSON.parse(JSON.stringify(stats).replaceAll(out, "OUT")) };
}

/**
 * Splits the output into events. Removes the variables and the tag that only Hearsay has, and sorts the tags. Serf reports the last
 * update of a member again when the member refutes a suspicion, which a busy machine can cause: repeated updates are left out.
 */
function blocksOf(text: string): string[] {
  const blocks = text.split(/^--- /m).slice(1);
  const sorted = blocks.map((block) =>
    block
      .replace(/^SERF_SELF_(?:ADDR|PORT)=.*\n/gm, "")
      .replace(/^((?:[^\t\n]*\t){3})(.*)$/gm, (_line, fields: string, tags: string) => {
        // Splits at each "," before a `name=`. This also splits the value "2,c=3", in the same way for both agents.
        return (
          fields +
          tags
            .split(/,(?=\w[\w.-]*=)/)
            .filter((tag) => !tag.startsWith("hs="))
            .sort()
            .join(",")
        );
      }),
  );
  return sorted.filter((block, i) => !block.startsWith("member-update") || sorted.indexOf(block) === i);
}

describe.skipIf(!hasSerf)("handlers written for Serf", () => {
  let theirs: Told;
  let ours: Told;
  beforeAll(async () => {
    writeFileSync(script, SCRIPT);
    chmodSync(script, 0o755);
    [theirs, ours] = await Promise.all([story("serf"), story("hearsay")]);
  });
  afterAll(() => rmSync(directory, { recursive: true }));

  test("see the same environment and the same input, in the same order", () => {
    const events = theirs.blocks.map((block) => block.split("\n")[0]);
    expect(events).toEqual([
      "member-join",
      "member-join",
      "user",
      "user",
      "user",
      "user",
      "user",
      "query",
      "member-update",
      "member-join",
      "member-failed",
      "member-reap",
      "member-leave",
    ]);
    expect(ours.blocks).toEqual(theirs.blocks);
  });

  test("answer queries with the same text", () => {
    expect(theirs.answer).toContain("Response from 'me': answer to load\nand more");
    expect(ours.answer).toBe(theirs.answer);
  });

  test("appear in the stats under the same keys", () => {
    expect(ours.stats).toEqual(theirs.stats);
  });
});

/** With a Serf agent, all later events would wait for a minute. */
test.skipIf(!hasSerf)("Serf's clients receive events while a handler of a Hearsay agent hangs", async () => {
  await using pool = new Pool("hanging");
  const agent: Agent = await pool.hearsay({
    flags: ["-event-handler=user=sleep 60", "-event-handler=query=echo here"],
  });
  await runCli("serf", ["event", `-rpc-addr=${agent.rpc}`, "-coalesce=false", "hang"]);
  const answer = await runCli("serf", ["query", `-rpc-addr=${agent.rpc}`, "-timeout=5s", "load"]);
  expect(answer).toContain(`Response from '${agent.name}': here`);
  expect(await serfMembers(agent)).toHaveLength(1);
});
