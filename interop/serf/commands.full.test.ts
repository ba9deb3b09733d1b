/**
 * Runs the commands that Serf also has with both command lines against the same agents, and compares output and exit codes.
 * Intended differences are noted where they occur: Hearsay prints errors to standard error, and events in a readable form.
 * `rpc.full.test.ts` compares `members` and `info`.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type Agent,
  all,
  hasSerf,
  type Kind,
  launch,
  mayEnd,
  Pool,
  patient,
  program,
  runCli,
  serfMembers,
  untilAllSee,
  waitFor,
} from "../harness.ts";

const first = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
const second = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

interface Outcome {
  readonly code: number | null;
  /** Latin-1, so that bytes can be compared. */
  readonly out: string;
  readonly err: string;
}

function start(cli: Kind, args: readonly string[]) {
  const child = mayEnd(launch([...program(cli), ...args]));
  let [out, err] = ["", ""];
  child.stdout!.setEncoding("latin1").on("data", (text: string) => (out += text));
  child.stderr!.setEncoding("latin1").on("data", (text: string) => (err += text));
  child.stdin!.end();
  const ended = new Promise<Outcome>((resolve) => child.on("close", (code) => resolve({ code, out, err })));
  const interrupt = () => {
    child.kill("SIGINT");
    return ended;
  };
  return { out: () => out, ended, interrupt };
}

const run = (cli: Kind, args: readonly string[]) => start(cli, args).ended;

/** Sorts lines, because acks and answers arrive in any order. */
const ordered = (text: string) => text.split("\n").sort().join("\n");

describe.skipIf(!hasSerf)("the same from both command lines", () => {
  const pool = new Pool("commands");
  let a: Agent;
  let b: Agent;
  beforeAll(async () => {
    const handlers = ["load=echo load of $SERF_SELF_NAME", "lines=printf 'a\\n\\n'", "bytes=printf '\\033[1m\\377\\t'"];
    const flags = handlers.map((handler) => `-event-handler=query:${handler}`);
    a = await pool.serf({ encrypt: first, tags: { role: "web" }, flags });
    b = await pool.serf({ encrypt: first, tags: { role: "db" }, flags, join: a });
    await untilAllSee([a, b], all([a, b]));
  });
  afterAll(() => pool[Symbol.asyncDispose]());

  /** Runs both command lines one after the other against agent `a`. */
  async function both(command: string, ...args: readonly string[]): Promise<Record<Kind, Outcome>> {
    const line = [command, `-rpc-addr=${a.rpc}`, ...args];
    return { serf: await run("serf", line), hearsay: await run("hearsay", line) };
  }

  /** Runs both at the same time, for commands that do not affect each other. */
  async function together(command: string, ...args: readonly string[]): Promise<Record<Kind, Outcome>> {
    const line = [command, `-rpc-addr=${a.rpc}`, ...args];
    const [serf, hearsay] = await Promise.all([run("serf", line), run("hearsay", line)]);
    return { serf, hearsay };
  }

  test.each([
    [["deploy"], 'deploy. Coalesced: true. Payload: ""'],
    [["deploy", "a b\n"], 'deploy. Coalesced: true. Payload: "a b\\n"'],
    [["-coalesce=false", "deploy", "é"], 'deploy. Coalesced: false. Payload: "é"'],
    [["--coalesce=true", "deploy"], 'deploy. Coalesced: true. Payload: ""'],
    // Serf's flags end at the first argument, so these are payloads.
    [["deploy", "-5"], 'deploy. Coalesced: true. Payload: "-5"'],
    [["deploy", "-coalesce=false"], 'deploy. Coalesced: true. Payload: "-coalesce=false"'],
  ])("event %j", async (args, told) => {
    const before = a.output.length;
    const { serf, hearsay } = await both("event", ...args);
    expect(hearsay).toEqual(serf);
    expect(hearsay.code).toBe(0);
    const requests = () => a.output.slice(before).match(/Requesting user event send: .*/g) ?? [];
    await waitFor(() => requests().length === 2);
    expect(requests()).toEqual([`Requesting user event send: ${told}`, `Requesting user event send: ${told}`]);
  });

  // Queries wait until their time is over, which is long enough for a busy machine.
  test.concurrent.each([
    [["-timeout=10s", "load"]],
    [["-timeout=10s", "load", "payload"]],
    [["-no-ack", "-timeout=10s", "load"]],
    [["-timeout", "10s", "lines"]],
    [["-tag=role=w", "-timeout", "10s", "bytes"]],
    [["-tag", "role=w", "--tag=none=^$", "-timeout=10s", "load"]],
    [["-tag", "role=nobody", "-timeout=300ms", "load"]],
    [["-relay-factor=1", "-timeout=10s", "load"]],
    [["-timeout=10s", "nobody-handles-this"]],
  ])("query %j", async (args) => {
    const { serf, hearsay } = await together("query", ...args);
    expect(ordered(hearsay.out)).toBe(ordered(serf.out));
    expect(hearsay).toMatchObject({ code: 0, err: "" });
  });

  test.concurrent.each([[["load"]], [["-no-ack", "load"]], [["-no-ack", "nothing"]], [["lines"]]])(
    "query as JSON %j",
    async (args) => {
      const { serf, hearsay } = await together("query", "-format=json", "-timeout=10s", ...args);
      const read = ({ out }: Outcome) => {
        const { Acks, Responses, ...more } = JSON.parse(out) as { Acks: string[] | null; Responses: object };
        return { Acks: Acks && [...Acks].sort(), Responses, more };
      };
      expect(read(hearsay)).toEqual(read(serf));
    },
  );

  test.concurrent("query as JSON to one member: there is only one order, so the bytes are the same", async () => {
    const { serf, hearsay } = await together("query", "-timeout=10s", `-node=${b.name}`, "-format", "json", "load");
    expect(hearsay).toEqual(serf);
  });

  test("query, interrupted: prints the answers received so far", async () => {
    const query = start("hearsay", ["query", `-rpc-addr=${a.rpc}`, "-timeout=10m", "load"]);
    await waitFor(() => query.out().match(/^(Ack|Response) from/gm)?.length === 4);
    const { code, out } = await query.interrupt();
    expect(code).toBe(130);
    expect(out).toMatch(/\nTotal Acks: 2\nTotal Responses: 2\n$/);
  });

  test("keys: list, install, use, remove", async () => {
    const list = async () => {
      const { serf, hearsay } = await both("keys", "-list");
      expect(ordered(hearsay.out)).toBe(ordered(serf.out));
      return hearsay.out;
    };
    expect(await list()).toContain(`\n${first}  [2/2]\n`);
    for (const args of [
      ["-install", second],
      [`-use=${second}`],
      ["--remove", first],
      ["-install", first],
      ["-use", first],
      ["-remove", second],
    ]) {
      const { serf, hearsay } = await both("keys", ...args);
      expect(hearsay, args.join(" ")).toEqual(serf);
      expect(hearsay.code).toBe(0);
      await list();
    }
    expect(await list()).toBe(
      `==> Asking all members for installed keys...\n==> Keys gathered, listing cluster keys...\n\n${first}  [2/2]\n`,
    );
  });

  test("keys: errors", async () => {
    for (const args of [["-remove", first], ["-use", second], ["-install=YWJj"], ["-install=%"]]) {
      const { serf, hearsay } = await both("keys", ...args);
      expect([hearsay.code, serf.code]).toEqual([1, 1]);
      // The same lines in two streams, except for an empty one.
      expect(ordered(hearsay.out + hearsay.err)).toBe(ordered(serf.out.replace("\n\n", "\n")));
      expect(hearsay.err).toMatch(/^(failed: .*\nfailed: .*\n)?Error .*\n$/);
    }
  });

  test("tags", async () => {
    const tags = async () => (await serfMembers(b)).find(({ name }) => name === a.name)?.tags;
    const change = ["-set", "x=1", "-set=y=a=b", "--delete", "role", "-delete=unknown"];
    const { serf, hearsay } = await both("tags", ...change);
    expect(hearsay).toEqual(serf);
    const expected = { x: "1", y: "a=b" };
    await waitFor(
      async () =>
        JSON.stringify(Object.entries((await tags()) ?? {}).sort()) === JSON.stringify(Object.entries(expected)),
    );
    expect((await both("tags", "-set=role=web", "-delete=x", "-delete=y")).hearsay.code).toBe(0);
  });

  test("health, which Serf does not have: judged from the agent's counters and members", async () => {
    expect(await run("hearsay", ["health", `-rpc-addr=${a.rpc}`])).toEqual({ code: 0, out: "ready\n", err: "" });
  });

  test("the agent's address from the environment", async () => {
    process.env.SERF_RPC_ADDR = a.rpc;
    try {
      expect(await runCli("hearsay", ["event", "deploy"])).toBe(await runCli("serf", ["event", "deploy"]));
    } finally {
      delete process.env.SERF_RPC_ADDR;
    }
  });

  test.each([
    ["event", []],
    ["event", ["a", "b", "c"]],
    ["event", ["a", "x".repeat(600)]],
    ["query", []],
    ["query", ["_serf_install-key"]],
    ["query", ["-timeout=5", "x"]],
    ["query", ["-relay-factor=256", "x"]],
    ["query", ["-tag=x", "x"]],
    ["query", ["-format=xml", "x"]],
    ["keys", []],
    ["keys", ["-list", `-use=${first}`]],
    ["monitor", ["-log-level=nope"]],
    ["rtt", []],
    ["rtt", ["nobody"]],
    ["tags", []],
    ["tags", ["-set=x"]],
    ["tags", ["-set", "x=".padEnd(600, "y")]],
  ])("refused by both: %s %j", async (command, args) => {
    const { serf, hearsay } = await both(command, ...args);
    expect([hearsay.code, serf.code]).toEqual([1, 1]);
    expect(hearsay.out).toBe("");
    // One line. Serf also prints its usage.
    expect(hearsay.err).toMatch(/^.+\n$/);
    if (/^Error [a-z]/.test(serf.out)) expect(hearsay.err).toBe(serf.out);
  });

  test("monitor: the same log, the same events", async () => {
    const line = ["monitor", `-rpc-addr=${a.rpc}`, "-log-level=debug"];
    const watching = (["serf", "hearsay"] as const).map((cli) => start(cli, line));
    const bothShow = (text: string) => watching.every(({ out }) => out().includes(text));
    const event = (...args: string[]) => run("serf", ["event", `-rpc-addr=${b.rpc}`, "-coalesce=false", ...args]);
    await waitFor(async () => {
      await event("ready");
      return bothShow('Name: "ready"');
    });
    const now = Date.now();
    await event("shown", 'v"1');
    await run("serf", ["query", `-rpc-addr=${b.rpc}`, "-timeout=200ms", "load"]);
    await run("serf", ["tags", `-rpc-addr=${b.rpc}`, `-set=t=${now}`]);
    const updated = `serf: EventMemberUpdate: ${b.name}`;
    await waitFor(() => bothShow('Event: "member-update"') && bothShow(updated));
    const [serf, hearsay] = await Promise.all(watching.map(({ interrupt }) => interrupt()));
    expect(hearsay).toMatchObject({ code: 0, err: "" });
    expect(serf!.code).toBe(0);
    const isEvent = (text: string) => /^(\t|Event Info:)/.test(text);
    // Compare only these lines: which ones come before and after depends on the times of connecting and interrupting.
    const log = (text: string) => {
      const rows = text.split("\n").filter((row) => !isEvent(row) && !row.includes("Accepted client"));
      const from = rows.findIndex((row) => row.endsWith("messageUserEventType: shown"));
      return rows.slice(from, 1 + rows.findLastIndex((row) => row.endsWith(updated)));
    };
    for (const text of ["messageUserEventType: shown", "messageQueryType: load", updated])
      expect(log(serf!.out).join("\n")).toContain(text);
    expect(log(hearsay!.out)).toEqual(log(serf!.out));
    const blocks = (text: string) => {
      const found = text.split("\n").filter(isEvent).join("\n").split("Event Info:\n");
      // Earlier events can arrive later, and Serf reports new members after a delay.
      const all = found.filter((block) => !/"(ready|member-join)"/.test(block));
      const indexOf = (word: string) => all.findIndex((block) => block.includes(word));
      return all
        .slice(indexOf('"shown"'), 1 + indexOf('"member-update"'))
        .map((block) => [...block.matchAll(/^\t(\w+):/gm)].map(([, field]) => field!).sort());
    };
    expect(blocks(serf!.out)).toHaveLength(3);
    expect(blocks(hearsay!.out)).toEqual(blocks(serf!.out));
    for (const fields of [
      /^\tEvent: "user"\n\tLTime: \d+\n\tName: "shown"\n\tPayload: "v\\"1"\n\tCoalesce: false$/m,
      /^\tEvent: "query"\n\tID: 1\n\tLTime: \d+\n\tName: "load"\n\tPayload: ""$/m,
      new RegExp(
        // The event may contain other members that changed at about the same time.
        `^\\tEvent: "member-update"\\n\\tMembers:\\n(?:\\t\\t.*\\n)?\\t\\t${b.name}  ${b.gossip}  alive  .*t=${now}$`,
        "m",
      ),
    ]) {
      expect(hearsay!.out).toMatch(fields);
    }
  });

  test("reachability", async () => {
    const { serf, hearsay } = await together("reachability");
    expect(hearsay).toEqual(serf);
    expect(hearsay.code).toBe(0);
    const verbose = await together("reachability", "-verbose");
    const steady = ({ out }: Outcome) => ordered(out.replace(/\d+\.\d\d sec/g, "s"));
    expect(steady(verbose.hearsay)).toBe(steady(verbose.serf));
  });

  test("reachability and rtt of a stopped process", async () => {
    const flags = [patient];
    const asked = await pool.serf({ flags });
    const stopped = await pool.serf({ flags, join: asked });
    await untilAllSee([asked, stopped], all([asked, stopped]));
    const both = async (command: string, ...args: readonly string[]) => {
      const line = [command, `-rpc-addr=${asked.rpc}`, ...args];
      const [serf, hearsay] = await Promise.all([run("serf", line), run("hearsay", line)]);
      return { serf, hearsay };
    };
    await waitFor(async () => (await both("rtt", stopped.name)).serf.code === 0);
    process.kill(stopped.pid, "SIGSTOP");
    try {
      // Without answers of the other agent, the coordinates do not change between two commands.
      for (const names of [[stopped.name], [asked.name, stopped.name]]) {
        const { serf, hearsay } = await both("rtt", ...names);
        expect(hearsay).toEqual(serf);
        expect(hearsay.code).toBe(0);
        expect(hearsay.out).toMatch(/^Estimated \S+ <-> \S+ rtt: \d+\.\d{3} ms\n$/);
      }
      const { serf, hearsay } = await both("reachability");
      expect([hearsay.code, serf.code]).toEqual([1, 1]);
      const verdict = ({ out }: Outcome) => out.split("\n").slice(0, 4);
      expect(verdict(hearsay)).toEqual(verdict(serf));
      expect(verdict(hearsay)).toContain(`\t${stopped.name}`);
    } finally {
      process.kill(stopped.pid, "SIGCONT");
    }
  });
});
