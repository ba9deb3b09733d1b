/** `hearsay sim`: flags, output and files. */
import { spawn } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { CommandError, Flags, type Io, UsageError } from "@hearsay/agent/cli/spec";
import { experiments } from "@hearsay/experiments/registry";
import type { Experiment } from "@hearsay/sim";
import { SwimPool } from "@hearsay/sim/pools/swim-pool";
import { advance } from "@hearsay/sim/report/experiment";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { COMMAND_SPECS, main } from "../../../agent/test/composed.ts";
import { acceptedFlags, settingFlags } from "./sim/settings.ts";
import { run } from "./sim.ts";

/** A test experiment: a crash in a simulated pool, and the times at which members learn of it. */
const crash: Experiment = {
  name: "crash",
  summary: "One node crashes; who has heard of it",
  settings: [
    { name: "nodes", help: "How many", kind: "integer", default: 10, min: 2, max: 1000 },
    { name: "loss", help: "Packets lost", kind: "share", default: 0, max: 0.5 },
    { name: "runMs", help: "How long", kind: "duration", default: 20_000, min: 1000 },
    { name: "scale", help: "A factor", kind: "number", default: 1.5, min: 0 },
    { name: "sizes", help: "Sizes", kind: "list", default: "10,20", min: 1, max: 100 },
    { name: "profile", help: "Timing", kind: "text", default: "lan", choices: ["lan", "wan"] },
    { name: "isQuick", help: "Less of it", kind: "flag", default: false },
  ],
  *run(report, settings) {
    const table = report.table("known", "Who has heard", [
      { key: "atMs", title: "time, ms" },
      { key: "dead", title: "hold it dead" },
    ]);
    const plot = report.plot("known", "Who has heard", { title: "time, s" }, { title: "nodes" });
    const pool = new SwimPool({
      seed: report.seed,
      size: Number(settings.nodes),
      network: { loss: Number(settings.loss) },
    });
    pool.addConverged(Number(settings.nodes));
    pool.world.crash(pool.nodes[1]!);
    const runMs = Number(settings.runMs);
    for (let second = 0; second * 1000 < runMs; second++) {
      for (const _ of advance(pool.world, 1000)) yield { share: pool.world.now / runMs, doing: `second ${second}` };
      const dead = pool.living().filter((node) => pool.view(node, 1)?.state === "dead").length;
      table.rows.push({ atMs: pool.world.now, dead });
      report.series(plot, "measured").points.push([pool.world.now / 1000, dead]);
    }
    report.notes.push("That is all.");
  },
};

interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

async function sim(...args: string[]): Promise<Outcome> {
  return simWith({}, ...args);
}

async function simWith(io: Partial<Io>, ...args: string[]): Promise<Outcome> {
  return simOf([crash], io, ...args);
}

async function simOf(known: readonly Experiment[], io: Partial<Io>, ...args: string[]): Promise<Outcome> {
  let out = "";
  let err = "";
  const whole: Io = { out: (text) => void (out += text), err: (text) => void (err += text), env: {}, ...io };
  const command = COMMAND_SPECS.find((spec) => spec.name === "sim")!;
  try {
    return {
      code: await run({ command, commands: COMMAND_SPECS, args, flags: new Flags([]), io: whole }, known),
      out,
      err,
    };
  } catch (error) {
    if (error instanceof CommandError || error instanceof UsageError) return { code: 1, out, err: error.message };
    throw error;
  }
}

let folder = "";
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "hearsay-sim-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** A scenario on the disk: its path. */
function scenario(text: string, name = "small.txt"): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}

describe("list and help", () => {
  test("the list of experiments", async () => {
    const { out, code } = await sim("list");
    expect(code).toBe(0);
    expect(out).toMatch(/^crash {2}One node crashes; who has heard of it\n\n"hearsay sim run NAME -h"/);
    const [entry] = JSON.parse((await sim("list", "--json")).out);
    expect(entry).toMatchObject({
      name: "crash",
      settings: expect.arrayContaining([expect.objectContaining({ flag: "run" })]),
    });
  });

  test("an experiment's settings, with bounds and defaults", async () => {
    for (const words of [
      ["run", "crash", "--help"],
      ["run", "-h", "crash"],
    ]) {
      const { out } = await sim(...words);
      expect(out).toMatch(/Usage: hearsay sim run \[flags\] crash\n\nOne node crashes; who has heard of it\.\n/);
      expect(out).toMatch(/-nodes=N +How many\. Default 10; 2 to 1000\.\n/);
      expect(out).toMatch(/-loss=SHARE +Packets lost\. Default 0%; at most 50%\.\n/);
      expect(out).toMatch(/-run=TIME +How long\. Default 20s; at least 1s\.\n/);
      expect(out).toMatch(/-profile=WORD +Timing\. Default lan; lan or wan\.\n/);
      expect(out).toMatch(/-is-quick +Less of it\. Default off\.\n/);
      expect(out).toMatch(/-seed=N /);
    }
    expect((await sim("run", "-h")).out).toContain("hearsay sim run [flags] NAME|FILE");
    expect((await sim("-h")).out).toContain("hearsay sim list");
  });

  test("sizes are whole numbers", async () => {
    const said = { out: "", err: "" };
    const io: Io = { out: (text) => void (said.out += text), err: (text) => void (said.err += text), env: {} };
    expect(await main(["sim", "run", "spread", "-nodes=30.5"], io)).toBe(1);
    expect(said.err.split("\n")[0]).toContain('-nodes must be comma-separated integers, received "30.5"');
    expect(said.out).toBe("");
  });

  test.each(experiments.map(({ name }) => name))("of every experiment: %s", async (name) => {
    const said = { out: "", err: "" };
    const io: Io = { out: (text) => void (said.out += text), err: (text) => void (said.err += text), env: {} };
    expect(await main(["sim", "run", name, "-h"], io)).toBe(0);
    const { settings } = experiments.find((experiment) => experiment.name === name)!;
    const flags = acceptedFlags(settings).map((flag) => flag.name);
    expect(new Set(flags).size).toBe(flags.length);
    for (const flag of flags) expect(flag).toMatch(/^[a-z\d]+(-[a-z\d]+)*$/);
    for (const flag of settingFlags(settings)) expect(said.out).toContain(`-${flag.name}`);
    // Flags are read before anything runs.
    expect(await main(["sim", "run", name, "-no-such-setting=1"], io)).toBe(1);
    expect(said.err).toContain("no-such-setting");
  });

  test("also through `main`", async () => {
    let out = "";
    let err = "";
    const io: Io = { out: (text) => void (out += text), err: (text) => void (err += text), env: {} };
    expect(await main(["sim", "-h"], io)).toBe(0);
    expect(out).toContain("Usage: hearsay sim list | run NAME|FILE");
    expect(await main(["sim", "rnu"], io)).toBe(1);
    expect(err).toBe(
      'the subcommand must be list or run, received "rnu"; did you mean "run"? (see "hearsay sim -h")\n',
    );
    expect(await main(["sim", "run", "crsh.txt"], io)).toBe(1);
  });
});

describe("run", () => {
  test("tables and notes; the last line explains -out; run times are not in the output", async () => {
    const { code, out, err } = await sim("run", "crash", "--nodes", "8", "-run=0m10s", "-is-quick", "-seed=3");
    expect(code).toBe(0);
    expect(out).toMatch(
      /^crash, seed 3\n {2}nodes 8, loss 0, runMs 10000, scale 1\.5, sizes 10,20, profile lan, isQuick on\n/,
    );
    expect(out).toMatch(
      /\n +10000 +7\n\nThat is all\.\n\n-out=DIR would save this output as crash\.json, crash-known\.svg, crash\.txt\.\n$/,
    );
    expect(err).toMatch(/^took \d+\.\d s; at most \d+ MB of memory\n$/);
  });

  test("settings that do not fit together are reported like a wrong one", async () => {
    const known = experiments.filter(({ name }) => name === "detect" || name === "firmware");
    const slow = await simOf(known, {}, "run", "detect", "-nodes=4", "-slow=3");
    expect(slow).toMatchObject({
      code: 1,
      err: expect.stringMatching(/^-slow must be at most half .*sim run detect -h/),
    });
    const short = await simOf(known, {}, "run", "firmware", "-link-bytes=1000");
    expect(short).toMatchObject({ code: 1, err: expect.stringMatching(/^-awake must be at least \d+ s/) });
  });

  test("failures found by an experiment are printed and written, and set the exit code", async () => {
    const broken: Experiment = {
      ...crash,
      *run(report, settings) {
        yield* crash.run(report, settings);
        report.failures.push("nobody has heard of it");
      },
    };
    const { code, out, err } = await simOf([broken], {}, "run", "crash", "-run=1s");
    expect(code).toBe(1);
    expect(out).toContain("FAILED: nobody has heard of it\n");
    expect(err).toMatch(/^failed: nobody has heard of it$/m);
    const { out: text } = await simOf([broken], {}, "run", "crash", "-run=1s", "-json");
    expect(JSON.parse(text).failures).toEqual(["nobody has heard of it"]);
  });

  test("the same seed and settings: the same bytes, on standard output and in files", async () => {
    const outcomes = [];
    for (const name of ["a", "b"]) {
      const out = join(folder, name);
      const { out: text } = await sim("run", "crash", "-json", "-loss=10%", `-out=${out}`);
      const files = readdirSync(out).sort();
      expect(files).toEqual(["crash-known.svg", "crash.json", "crash.txt"]);
      outcomes.push([text, ...files.map((file) => readFileSync(join(out, file), "utf8"))]);
      expect(readFileSync(join(out, "crash.json"), "utf8")).toBe(text);
    }
    expect(outcomes[0]).toEqual(outcomes[1]);
    const report = JSON.parse(outcomes[0]![0]!);
    expect(report).toMatchObject({ experiment: "crash", seed: 1, complete: true, settings: { loss: 0.1, nodes: 10 } });
    expect(report.tables[0].rows).toHaveLength(20);
    expect((await sim("run", "crash", "-json", "-loss=10%", "-seed=2")).out).not.toBe(outcomes[0]![0]);
  });

  test("0 is a seed, for experiments and for scenarios", async () => {
    const file = scenario("nodes 5 seed 4\nwarm\n");
    for (const subject of ["crash", file]) {
      const { out } = await sim("run", "-json", "-seed=0", subject);
      expect(JSON.parse(out).seed).toBe(0);
    }
  });

  test("a setting by its whole name; a time without a unit is ms", async () => {
    const { out } = await sim("run", "crash", "-run-ms", "2000", "--json");
    expect(JSON.parse(out).settings.runMs).toBe(2000);
  });

  test.each([
    [["run"], 'NAME or FILE is missing (see "hearsay sim list")'],
    [["run", "carsh"], 'unknown experiment or file "carsh"; did you mean "crash"? (see "hearsay sim list")'],
    [["run", "nowhere/rack.txt"], "nowhere/rack.txt: no such file"],
    [["run", "crash", "-node=5"], 'unknown flag -node; did you mean -nodes? (see "hearsay sim run crash -h")'],
    [["run", "crash", "-nodes"], '-nodes requires a value: -nodes=N (see "hearsay sim run crash -h")'],
    [["run", "crash", "-nodes=1"], '-nodes must be 2 to 1000, received 1 (see "hearsay sim run crash -h")'],
    [["run", "crash", "-nodes=1e2"], '-nodes must be an integer, received "1e2" (see "hearsay sim run crash -h")'],
    [["run", "crash", "-loss=60%"], '-loss must be 0% to 50%, received 60% (see "hearsay sim run crash -h")'],
    [
      ["run", "crash", "-loss=x"],
      '-loss must be a percentage or fraction such as 5% or 0.05, received "x" (see "hearsay sim run crash -h")',
    ],
    [["run", "crash", "-run=10"], '-run must be at least 1s, received 10 (see "hearsay sim run crash -h")'],
    [
      ["run", "crash", "-run=soon"],
      '-run must be a duration such as 500ms, 10s or 2m, received "soon" (see "hearsay sim run crash -h")',
    ],
    [["run", "crash", "-scale=-1"], '-scale must be at least 0, received -1 (see "hearsay sim run crash -h")'],
    [["run", "crash", "-sizes=5,500"], '-sizes must be 1 to 100, received 500 (see "hearsay sim run crash -h")'],
    [
      ["run", "crash", "-sizes=5;6"],
      '-sizes must be comma-separated numbers, received "5;6" (see "hearsay sim run crash -h")',
    ],
    [
      ["run", "crash", "-profile=moon"],
      '-profile must be lan or wan, received "moon" (see "hearsay sim run crash -h")',
    ],
    [["run", "crash", "-is-quick=5"], /^-is-quick is a boolean flag/],
    [["run", "crash", "-seed=-1"], /^-seed must be an integer from 0 to 9007199254740991, received "-1"/],
    [["run", "crash", "again"], 'too many arguments: again (see "hearsay sim run crash -h")'],
    [["list", "crash"], 'too many arguments: crash (see "hearsay sim list -h")'],
    [[], "missing subcommand: list or run"],
  ])("%j: one line", async (words, message) => {
    const { code, out, err } = await sim(...words);
    expect([code, out]).toEqual([1, ""]);
    if (typeof message === "string") expect(err).toBe(message);
    else expect(err).toMatch(message);
    expect(err).not.toContain("\n");
  });

  describe("an -out that cannot be written is an error before the run", () => {
    let begun = 0;
    const counted: Experiment = {
      ...crash,
      *run(report, settings) {
        begun++;
        yield* crash.run(report, settings);
      },
    };
    const run = (out: string) => simOf([counted], {}, "run", "crash", "-run=1s", `-out=${out}`);
    beforeEach(() => {
      begun = 0;
    });

    test("the path, or a parent of it, is a file", async () => {
      const file = scenario("", "taken");
      const message = `-out: ${file} exists but is not a directory; choose a directory, or a new name`;
      for (const out of [file, `${file}/`, join(file, "results"), join(file, "a", "b")]) {
        expect(await run(out)).toEqual({ code: 1, out: "", err: message });
      }
      expect(begun).toBe(0);
      expect(readFileSync(file, "utf8")).toBe("");
    });

    // Not even root can create files there.
    test.each(["/proc", "/proc/hearsay-results"])("where no files can be made: %s", async (out) => {
      const { code, err } = await run(out);
      expect(code).toBe(1);
      expect(err).toMatch(/^-out: \/proc[^:]*: [^\n]+; choose a (directory that can be created|writable directory)$/);
      expect(begun).toBe(0);
    });

    test("nothing", async () => {
      expect(await run("")).toMatchObject({ code: 1, err: "-out must not be empty" });
    });

    test.each(["crash.txt", "crash.json", "crash-known.svg"])("a directory named %s in it", async (name) => {
      const out = join(folder, "o");
      mkdirSync(join(out, name), { recursive: true });
      const message = `-out: ${join(out, name)}: is a directory; choose another directory, or move the existing entry`;
      expect(await run(out)).toEqual({ code: 1, out: "", err: message });
      expect(begun).toBe(0);
    });

    test("existing files are not changed, and none are added, before the run has ended", async () => {
      const files: Record<string, string> = { "crash.json": "old", "notes.md": "mine", ".hidden": "" };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
      const seen: Record<string, string>[] = [];
      const watching: Experiment = {
        ...crash,
        *run() {
          seen.push(
            Object.fromEntries(readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), "utf8")])),
          );
        },
      };
      expect((await simOf([watching], {}, "run", "crash", `-out=${folder}`)).code).toBe(0);
      expect(seen).toEqual([files]);
      expect(readFileSync(join(folder, "notes.md"), "utf8")).toBe("mine");
      expect(JSON.parse(readFileSync(join(folder, "crash.json"), "utf8")).experiment).toBe("crash");
    });
  });

  test("Ctrl-C keeps what was measured", async () => {
    const interrupted: Experiment = {
      ...crash,
      *run(report, settings) {
        let isSent = false;
        for (const progress of crash.run(report, settings)) {
          yield progress;
          if (!isSent && report.tables[0]!.rows.length > 1) isSent = process.emit("SIGINT");
        }
      },
    };
    const { code, out, err } = await simOf([interrupted], {}, "run", "crash", "-run=100h", `-out=${folder}`);
    expect(code).toBe(130);
    expect(out).toContain("INCOMPLETE: the run was interrupted");
    expect(err).toMatch(/^written: .*\ninterrupted after \d+\.\d s; at most/);
    const report = JSON.parse(readFileSync(join(folder, "crash.json"), "utf8"));
    expect(report.complete).toBe(false);
    expect(report.tables[0].rows.length).toBeGreaterThan(1);
    expect(readFileSync(join(folder, "crash-known.svg"), "utf8")).toContain("</svg>");
    expect(process.listenerCount("SIGINT")).toBe(0);
  });
});

test.each([
  ["SIGHUP", 129],
  ["SIGINT", 130],
  ["SIGTERM", 143],
] as const)("after %s, the exit code is that of shells: %d", async (signal, code) => {
  const endless: Experiment = {
    ...crash,
    *run(report, settings) {
      process.emit(signal);
      for (const progress of crash.run(report, settings)) for (;;) yield progress;
    },
  };
  expect(await simOf([endless], {}, "run", "crash")).toMatchObject({ code });
});

describe("scenario files", () => {
  const text = "# Small.\nnodes 5 seed 4\nwarm\ncrash 2\nuntil dead 2 within 30s\n";

  test("the transcript; the files; the speed", async () => {
    const file = scenario(text);
    const { code, out, err } = await sim("run", file, `-out=${folder}`);
    expect(code).toBe(0);
    expect(out).toMatch(/^# Small\.\n +nodes 5 seed 4\n +0\.000 {2}warm\n/);
    expect(err).toMatch(/\ntook .* of virtual time, [\d.]+ times real time; at most \d+ MB of memory\n$/);
    expect(readdirSync(folder).sort()).toEqual(["small-members.svg", "small.json", "small.transcript", "small.txt"]);
    expect(readFileSync(join(folder, "small.transcript"), "utf8")).toBe(out);
    expect(readFileSync(file, "utf8")).toBe(text);
    expect(JSON.parse(readFileSync(join(folder, "small.json"), "utf8"))).toMatchObject({
      experiment: "small",
      seed: 4,
      failures: [],
      transcript: expect.arrayContaining(["     0.000  warm"]),
    });
    const again = await sim("run", "-json", file);
    expect(again.out).toBe(readFileSync(join(folder, "small.json"), "utf8"));
    expect(JSON.parse((await sim("run", "-json", "-seed", "9", file)).out).seed).toBe(9);
  });

  test.each([
    ["30s", "30.0 s"],
    ["89900ms", "89.9 s"],
    ["150s", "3 min"],
  ])("the virtual time of %s is %s", async (time, text) => {
    const { err } = await sim("run", scenario(`nodes 2 seed 1\nwarm\nadvance ${time}\n`));
    expect(err).toMatch(
      // A slow run also prints its progress.
      new RegExp(`^took \\d+\\.\\d s; ${text} of virtual time, [\\d.]+ times real time; at most \\d+ MB`, "m"),
    );
  });

  test("a failed expectation: exit code 1, and its line", async () => {
    const file = scenario(`${text}expect all see 5 alive\n`);
    const { code, out, err } = await sim("run", file);
    expect(code).toBe(1);
    expect(out).toContain("FAILED: 0,1,3,4 see 4");
    expect(err).toContain(`\n${file}:6: expect all see 5 alive: 0,1,3,4 see 4\n`);
  });

  test("errors in a scenario, and unreadable files, give one line", async () => {
    const file = scenario("nodes 5\nwarm\n\ncrsh 1\n");
    expect(await sim("run", file)).toEqual({
      code: 1,
      out: "",
      err: `${file}:4: unknown command "crsh"; did you mean "crash"?`,
    });
    expect((await sim("run", folder)).err).toBe(`${folder}: is a directory`);
  });

  test("never overwritten by its own output", async () => {
    const file = scenario(text, "mine.transcript");
    const link = join(folder, "link");
    symlinkSync(folder, link);
    for (const out of [folder, link]) {
      const path = join(out, "mine.transcript");
      expect(await sim("run", file, `-out=${out}`)).toEqual({
        code: 1,
        out: "",
        err: `-out: ${path}: would overwrite the scenario file; choose another directory, or move the existing entry`,
      });
    }
    expect(readFileSync(file, "utf8")).toBe(text);
    expect(readdirSync(folder).sort()).toEqual(["link", "mine.transcript"]);
  });
});

/** Tests with signals need a separate process, which runs the built program. */
const program = fileURLToPath(new URL("../../bin/hearsay.mjs", import.meta.url));
const built = existsSync(fileURLToPath(new URL("../../dist/commands/sim.js", import.meta.url)));

describe.skipIf(!built)("the built program", () => {
  test.each([[[]], [["--max-old-space-size=150"]]])("Ctrl-C with node %j", async (options) => {
    // With the second set of options the heap is too small, so the run takes place in a child of the process that gets the
    // signal.
    const file = scenario("nodes 1500\nwarm\nadvance 24h\n", "long.txt");
    const files = join(folder, "kept");
    const child = spawn(process.execPath, [...options, program, "sim", "run", file, "-out", files]);
    let out = "";
    child.stdout.on("data", (data) => (out += data));
    // Made when the run is about to begin; a little later it has.
    await expect.poll(() => existsSync(files)).toBe(true);
    await new Promise((resolve) => setTimeout(resolve, 500));
    child.kill("SIGINT");
    const code = await new Promise((resolve) => child.on("close", resolve));
    expect(code).toBe(130);
    expect(out).toContain("INCOMPLETE: the run was interrupted.");
    expect(JSON.parse(readFileSync(join(files, "long.json"), "utf8")).complete).toBe(false);
  });
});
