/** The scenario language: all commands in all forms, and all errors with their line numbers. */
import { describe, expect, test } from "vitest";
import { forms, parseScenario } from "./parse.ts";
import type { Action } from "./scenario.ts";
import { configNames } from "./settings.ts";
import { durationText, nodesText, ScenarioError } from "./syntax.ts";

const raw = "nodes 10";
const serf = "nodes 10 layer serf";

/** The action of a line that follows a converged pool, with zones and a cut, and with a day before the end. */
function action(line: string, head = raw): Action {
  const before = `${head}\nlatency zones 0  1ms 2ms | 2ms 1ms\nwarm 0..8\ncut 0 > 5\n`;
  return parseScenario(`${before}${line}\nadvance 24h\n`, "f").commands.at(-2)!.action;
}

/** The error for a text. */
function complaint(text: string): string {
  try {
    parseScenario(text, "a/rack.txt");
  } catch (error) {
    if (error instanceof ScenarioError) return error.message;
    throw error;
  }
  return "nothing";
}

const span = (first: number, last: number) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
const link = (from: number[], to: number[], both = false) => ({ from, to, both });

describe("commands", () => {
  const network = (conditions: object) => ({ type: "network", conditions });
  const cases: readonly (readonly [string, object])[] = [
    ["latency constant 2ms", network({ latency: { kind: "constant", ms: 2 } })],
    ["latency uniform 1ms 0.5s", network({ latency: { kind: "uniform", minMs: 1, maxMs: 500 } })],
    ["latency lognormal 0.5ms 0.4", network({ latency: { kind: "lognormal", medianMs: 0.5, sigma: 0.4 } })],
    [
      "latency zones 0.3 1ms 40ms | 41ms 2ms",
      network({
        latency: {
          kind: "zones",
          sigma: 0.3,
          medianMs: [
            [1, 40],
            [41, 2],
          ],
        },
      }),
    ],
    ["zone 9 1", { type: "zone", nodes: [9], zone: 1 }],
    ["loss 7%", network({ loss: 0.07 })],
    ["loss 0.25", network({ loss: 0.25 })],
    ["loss off", network({ loss: 0 })],
    ["loss into 3..4 100%", { type: "node-loss", nodes: [3, 4], inward: true, loss: 1 }],
    ["loss from 3 off", { type: "node-loss", nodes: [3], inward: false, loss: 0 }],
    ["loss 1>2 50%", { type: "link-loss", link: link([1], [2]), loss: 0.5 }],
    ["loss 1 <> 2,3 off", { type: "link-loss", link: link([1], [2, 3], true), loss: 0 }],
    ["bursts every 10s for 500ms losing 80%", network({ bursts: { everyMs: 10_000, lengthMs: 500, loss: 0.8 } })],
    ["bursts off", network({ bursts: undefined })],
    ["duplicates 1%", network({ duplicates: 0.01 })],
    ["duplicates off", network({ duplicates: 0 })],
    ["reorder 10% by 50ms", network({ reorder: { share: 0.1, ms: 50 } })],
    ["reorder off", network({ reorder: undefined })],
    ["bandwidth 1.5MB/s queue 64kB", network({ bandwidth: { bytesPerSecond: 1_500_000, queueBytes: 64_000 } })],
    ["bandwidth off", network({ bandwidth: undefined })],
    ["partition 0..3|4..8", { type: "partition", groups: [span(0, 3), span(4, 8)] }],
    ["cut 0..1 > 5", { type: "cut", link: link([0, 1], [5]) }],
    ["mend 0..1<>5", { type: "mend", link: link([0, 1], [5], true) }],
    [
      "flip 3 every 10s for 1m",
      {
        type: "flip",
        link: link([3], [0, 1, 2, 4, 5, 6, 7, 8, 9], true),
        repeat: { everyMs: 10_000, forMs: 60_000 },
        downMs: 5000,
      },
    ],
    [
      "flip 3 > 4 every 10s down 1s for 1m",
      { type: "flip", link: link([3], [4]), repeat: { everyMs: 10_000, forMs: 60_000 }, downMs: 1000 },
    ],
    ["heal", { type: "heal" }],
    ["join", { type: "join", nodes: [9], overMs: 0, via: undefined }],
    ["join 1s", { type: "join", nodes: [9], overMs: 1000, via: undefined }],
    ["join 9 over 2m via 3", { type: "join", nodes: [9], overMs: 120_000, via: 3 }],
    ["leave 2,0..1 over 1s", { type: "leave", nodes: [0, 1, 2], overMs: 1000 }],
    ["crash 5", { type: "crash", nodes: [5], overMs: 0, host: false }],
    ["stop 5..6 over 1m", { type: "stop", nodes: [5, 6], overMs: 60_000 }],
    ["resets into 5", { type: "resets", way: "into", nodes: [5], on: true }],
    ["resets from 5..6 off", { type: "resets", way: "from", nodes: [5, 6], on: false }],
    ["crash host 5..6 over 1h", { type: "crash", nodes: [5, 6], overMs: 3_600_000, host: true }],
    ["restart 5", { type: "restart", nodes: [5], overMs: 0, downMs: 0, memory: false }],
    [
      "restart 5..6 with memory over 10s down 2s",
      { type: "restart", nodes: [5, 6], overMs: 10_000, downMs: 2000, memory: true },
    ],
    ["stall 5 2s", { type: "stall", nodes: [5], ms: 2000, repeat: undefined }],
    ["block 5 2s every 3s for 1m", { type: "block", nodes: [5], ms: 2000, repeat: { everyMs: 3000, forMs: 60_000 } }],
    ["clock 5 +1h", { type: "clock", nodes: [5], ms: 3_600_000 }],
    ["clock 5 -10s", { type: "clock", nodes: [5], ms: -10_000 }],
    ["meta 0..8 hello > you", { type: "meta", nodes: span(0, 8), text: "hello > you" }],
    ["unhealthy 1", { type: "health", nodes: [1], healthy: false }],
    ["healthy 1", { type: "health", nodes: [1], healthy: true }],
    ["broadcast from 3", { type: "broadcast", from: 3, text: "message 1" }],
    ["broadcast from 3 the  text  # not this", { type: "broadcast", from: 3, text: "the  text" }],
    ["advance 10s", { type: "advance", ms: 10_000 }],
    ["until agreed within 60s", { type: "until", condition: { type: "agreed" }, withinMs: 60_000 }],
    ["expect no false deaths", { type: "expect", condition: { type: "no-false-deaths" } }],
    ["expect dead 5", { type: "expect", condition: { type: "state", about: [5], state: "dead" } }],
    [
      "expect 0..1 see 10 alive",
      { type: "expect", condition: { type: "counts", who: [0, 1], count: 10, state: "alive" } },
    ],
    [
      "until 0..1 see nodes 4,5 left within 1s",
      { type: "until", condition: { type: "sees", who: [0, 1], about: [4, 5], state: "left" }, withinMs: 1000 },
    ],
    ["members 0", { type: "members", node: 0 }],
    ["traffic", { type: "traffic" }],
  ];

  test.each(cases)("%s", (line, expected) => {
    expect(action(line)).toEqual(expected);
  });

  test("warm, tags and heard, which need another first line", () => {
    expect(parseScenario(`${raw}\nwarm`, "f").commands[0]!.action).toEqual({ type: "warm", nodes: span(0, 9) });
    expect(action("tags 0 role=db note=a=b", serf)).toEqual({
      type: "tags",
      nodes: [0],
      tags: { role: "db", note: "a=b" },
    });
    expect(action("broadcast from 0\nuntil heard by 1,2 within 5s")).toMatchObject({
      condition: { type: "heard", by: [1, 2] },
    });
    expect(action("broadcast from 0\nexpect heard")).toMatchObject({ condition: { type: "heard", by: undefined } });
  });

  test("the cases above cover all commands", () => {
    const used = new Set([...cases.map(([line]) => line.split(" ")[0]), "warm", "tags"]);
    expect(forms.map((form) => form.name).filter((name) => !used.has(name))).toEqual([]);
  });
});

describe("settings", () => {
  test("nodes with all options, and config with every type of value", () => {
    const text = `# Title

nodes 40 profile wan seed 9007199254740991 layer memberlist fidelity objects meta 100
config probe-interval 2s   # half
config stream-pings off
config user-share 50%
config probe-timeout 300ms
config gossip-nodes 5
`;
    const scenario = parseScenario(text, "f");
    expect(scenario.settings).toEqual({
      nodes: 40,
      profile: "wan",
      seed: 9007199254740991,
      layer: "memberlist",
      fidelity: "objects",
      metaBytes: 100,
      config: { probeIntervalMs: 2000, streamPings: false, userShare: 0.5, probeTimeoutMs: 300, gossipNodes: 5 },
    });
    expect([...scenario.asides].slice(0, 4)).toEqual([
      [1, "# Title"],
      [2, ""],
      [3, "nodes 40 profile wan seed 9007199254740991 layer memberlist fidelity objects meta 100"],
      [4, "config probe-interval 2s"],
    ]);
  });

  test("byte order marks and line ends of other systems", () => {
    const scenario = parseScenario("\ufeffnodes 3\r\nwarm\r\nmeta 0 x\r\n", "f");
    expect(scenario.commands.at(-1)!.action).toEqual({ type: "meta", nodes: [0], text: "x" });
  });

  test("fidelity bytes up to 2000 nodes, objects above", () => {
    expect(parseScenario("nodes 2000", "f").settings.fidelity).toBe("bytes");
    expect(parseScenario("nodes 2001", "f").settings.fidelity).toBe("objects");
    expect(configNames).toContain("suspicion-max-timeout-mult");
  });
});

describe("mistakes are one line with file and line number", () => {
  describe("references must exist", () => {
    const zones = "latency zones 0  1ms 2ms | 2ms 1ms";

    test.each([
      // Zones beyond the matrix, in either order of the lines.
      [`${zones}\nzone 3..4 2`, "4: there is no zone 2; the latency matrix defines zones 0..1"],
      [`zone 3 1\nzone 4,5 2\n${zones}`, "5: node 4 is in zone 2 (line 4), but this line defines zones 0..1"],
      [`${zones}\nzone 3 1\nlatency zones 0 1ms`, "5: node 3 is in zone 1 (line 4), but this line defines only zone 0"],
      // Zones without a matrix.
      ["zone 3 0", '3: zone has no effect without "latency zones"'],
      ["latency constant 2ms\nzone 3 1", '4: zone has no effect without "latency zones"'],
      [`${zones}\nlatency constant 2ms\nzone 3 1`, '5: zone has no effect without "latency zones"'],
      // Times beyond the end of the scenario.
      ["stop 1..5 over 1m\nadvance 10s", "3: node 5 stops 48s after this, but the scenario ends at most 10s later"],
      ["crash 1..5 over 1m\nadvance 10s", "3: node 5 crashes 48s after this, but the scenario ends at most 10s later"],
      ["leave 1,2 over 10s\nexpect alive 3", "3: node 2 leaves 5s after this, but the scenario ends at once"],
      [
        "restart 1 down 5m\nadvance 1m\nuntil agreed within 3m",
        "3: node 1 is back 5m after this, but the scenario ends at most 4m later",
      ],
      ["restart 1,2 over 1m\nadvance 1s", "3: node 2 restarts 30s after this, but the scenario ends at most 1s later"],
      ["stall 1 1s every 10s for 9s", "3: for must be between 10s and 24h, received 9s"],
      ["flip 1 every 10s for 9s", "3: for must be between 10s and 24h, received 9s"],
      // Links that were never cut.
      ["cut 1 > 2\nmend 2 > 1", "4: this link has not been cut; use heal to end a partition"],
      ["partition 1 | 2\nmend 1 <> 2", "4: this link has not been cut; use heal to end a partition"],
      ["cut 1 > 2\nheal\nmend 1 > 2", "5: this link has not been cut; use heal to end a partition"],
    ])("%j", (text, message) => {
      expect(complaint(`nodes 10\nwarm\n${text}`)).toBe(`a/rack.txt:${message}`);
    });

    test("joins beyond the end", () => {
      const message = "a/rack.txt:2: node 9 joins 45s after this, but the scenario ends at most 44s later";
      expect(complaint("nodes 10\njoin 6..9 over 1m\nadvance 44s")).toBe(message);
      expect(complaint("nodes 10\njoin 6..9 over 1m\nadvance 45s")).toBe("nothing");
    });

    test.each([
      `zone 3 1\n${zones}`,
      `${zones}\nzone 3 1\nlatency constant 1ms`,
      // In a valid zone by the time it matters.
      `zone 3 7\nzone 3 1\n${zones}`,
      `${zones}\nlatency constant 1ms\nzone 3 1\n${zones}`,
      "crash 1..5 over 1m\nuntil agreed within 48s",
      "cut 1..2 <> 3\nmend all <> all",
      "cut 1 <> 3\nmend 3 > 1",
      "flip 1 every 10s for 10s\nmend 2 > 1",
    ])("nothing is wrong about %j", (text) => {
      expect(complaint(`nodes 10\nwarm\n${text}`)).toBe("nothing");
    });
  });

  const after = (line: string) => complaint(`${raw}\nwarm 0..8\n\n# three lines above\n${line}\nadvance 1s`);

  test.each([
    ["", 'rack.txt:1: the scenario is empty; it must begin with "nodes COUNT"'],
    ["warm", 'rack.txt:1: "nodes COUNT" must come before "warm"'],
    ["# a\n\nnodes ten", 'rack.txt:3: COUNT must be an integer from 1 to 20000, received "ten"'],
    ["nodes 0", 'rack.txt:1: COUNT must be an integer from 1 to 20000, received "0"'],
    ["nodes 5 sed 7", 'rack.txt:1: unknown setting "sed"; did you mean "seed"?'],
    ["nodes 5 qqq 7", 'rack.txt:1: unknown setting "qqq"; expected profile, seed, layer, fidelity or meta'],
    ["nodes 5 seed -1", 'rack.txt:1: seed must be an integer from 0 to 9007199254740991, received "-1"'],
    ["nodes 5 seed 1 seed 2", "rack.txt:1: seed must appear only once"],
    ["nodes 5 profile man", 'rack.txt:1: profile must be lan, wan or local, received "man"'],
    ["nodes 5 layer serf meta 7", "rack.txt:1: meta requires layer memberlist; use tags with layer serf"],
    ["nodes 5\nnodes 6", "rack.txt:2: nodes must appear only once"],
    ["nodes 5\nconfig probe-interva 1s", 'rack.txt:2: unknown setting "probe-interva"; did you mean "probe-interval"?'],
    ["nodes 5\nconfig zzz 1s", 'rack.txt:2: unknown setting "zzz"; see docs/internals/scenarios.md'],
    ["nodes 5\nconfig gossip-nodes 3s", 'rack.txt:2: gossip-nodes must be an integer from 0 to 1000, received "3s"'],
    ["nodes 5\nconfig probe-interval 0s", "rack.txt:2: probe-interval must be between 1ms and 24h, received 0s"],
    ["nodes 5\nconfig user-share 60%", "rack.txt:2: user-share must be at most 50%"],
    ["nodes 5\nconfig stream-pings yes", 'rack.txt:2: stream-pings must be on or off, received "yes"'],
    [
      "nodes 5\nconfig probe-interval 100ms\nconfig gossip-nodes 2\nwarm",
      "rack.txt:3: probe-timeout (500ms) is longer than probe-interval (100ms)",
    ],
    ["nodes 5\nconfig probe-interval 100ms", "rack.txt:2: probe-timeout (500ms) is longer than probe-interval (100ms)"],
    ["nodes 5\nwarm\nconfig gossip-nodes 2", "rack.txt:3: config must come directly after nodes"],
    ["nodes 5\nwarm\nwarm", "rack.txt:3: warm must appear only once, before any join"],
    ["nodes 5\ncrash 1", "rack.txt:2: node 1 is not in the pool yet: begin with warm or join"],
    ["nodes 5\nwarm\njoin", "rack.txt:3: all nodes have already joined; use restart to bring a node back"],
  ])("%j", (text, message) => {
    expect(complaint(text)).toBe(`a/${message}`);
  });

  test.each([
    ["partion 0 | 1", 'unknown command "partion"; did you mean "partition"?'],
    ["frobnicate", 'unknown command "frobnicate"'],
    ["partition 0..3 | 3..5", "node 3 is in two groups"],
    ["crash 9", "node 9 is not in the pool yet: join it first"],
    ["crash 10", "NODES: there is no node 10; the 10 nodes are numbered 0..9"],
    ["crash 5..3", "NODES: the range 5..3 is reversed; did you mean 3..5?"],
    ["crash five", 'NODES must be node numbers such as 3, 0..9, 0..4,7 or all, received "five"'],
    ["crash", "NODES is missing: crash [host] NODES [over TIME]"],
    ["resets 3", 'resets must be into or from, received "3"'],
    ["crash 1 2", 'unexpected argument "2": crash [host] NODES [over TIME]'],
    ["join 3", "node 3 has already joined; use restart to bring a node back"],
    ["members 1,2", "NODE must be a single node, received 2 nodes"],
    ["advance 10", 'TIME must be a duration such as 500ms, 10s or 2m, received "10"'],
    ["advance 0s", "TIME must be between 1ms and 24h, received 0s"],
    ["advance 3000h", "TIME must be between 1ms and 24h, received 3000h"],
    ["loss 120%", 'loss must be a percentage from 0% to 100%, received "120%"'],
    ["loss 5", 'loss must be a percentage from 0% to 100%, received "5"'],
    [
      "loss 1 > 2",
      "loss is missing: loss SHARE|off | loss into|from NODES SHARE|off | loss NODES >|<> NODES SHARE|off",
    ],
    ["cut 1 2", '">" expected, not "2": cut NODES >|<> NODES'],
    ["bandwidth 100 queue 5kB", 'bandwidth must be a number with a unit, such as 500B/s or 64kB/s, received "100"'],
    ["bandwidth 1kB/s queue 0B", 'queue must be a number with a unit, such as 500B or 64kB, received "0B"'],
    [
      "bursts every 10s losing 5%",
      '"for" expected, not "losing": bursts every TIME for TIME losing SHARE | bursts off',
    ],
    ["latency gamma 1ms", 'latency must be constant, uniform, lognormal or zones, received "gamma"'],
    ["latency constant 0ms", "TIME must be between 0.001ms and 1m, received 0ms"],
    ["latency uniform 5ms 1ms", "latency uniform: the shorter time must come first"],
    ["latency lognormal 1ms x", 'SIGMA must be a number from 0 to 3, received "x"'],
    ["latency zones 0.3 1ms 2ms | 3ms", "latency zones: each row must have 2 values, one per zone"],
    ["flip 1 every 10s down 20s for 1m", "down must be between 1ms and 10s, received 20s"],
    ["clock 1 5s", 'expected +TIME or -TIME, received "5s": clock NODES +TIME|-TIME'],
    ["clock 1 -x", 'clock must be a duration from -1ms to -24h, received "-x"'],
    ["tags 1 a=b", "tags require layer serf; use meta with layer memberlist"],
    [`meta 1 ${"x".repeat(513)}`, "TEXT must be at most 512 bytes"],
    ["restart 1 with", '"memory" is missing: restart NODES [with memory] [over TIME] [down TIME]'],
    ["until agreed", '"within" is missing: until CONDITION within TIME'],
    ["until heard within 5s", "nothing was broadcast before this line"],
    ["expect 0 see 5 asleep", 'STATE must be alive, suspect, dead, left or unknown, received "asleep"'],
    ["expect 0 see 11 alive", 'COUNT must be an integer from 0 to 10, received "11"'],
    [
      "expect peace",
      'unknown condition "peace"; expected agreed | heard [by NODES] | STATE NODES | NODES see COUNT STATE | NODES see node NODES STATE | no false deaths',
    ],
  ])("%s", (line, message) => {
    expect(after(line)).toBe(`a/rack.txt:5: ${message}`);
  });

  test("tags: shape, length, layer", () => {
    const tagged = (line: string) => complaint(`${serf}\nwarm\n${line}`);
    expect(tagged("tags 1 role")).toBe('a/rack.txt:3: expected KEY=VALUE, received "role"');
    expect(tagged(`tags 1 a=${"x".repeat(600)}`)).toBe("a/rack.txt:3: tags must be at most 512 bytes in total");
    expect(tagged("meta 1 x")).toBe("a/rack.txt:3: meta requires layer memberlist; use tags with layer serf");
  });

  test("any line of a file, cut anywhere, either parses or gives an error", () => {
    const text = `${raw}\nwarm\npartition 0..3 | 4..8\nflip 3 > 4 every 10s down 1s for 1m\nuntil 0..1 see nodes 4,5 left within 1s\n`;
    for (let i = 0; i < text.length; i++) {
      const cut = complaint(text.slice(0, i));
      expect(cut === "nothing" || /^a\/rack\.txt:\d+: [^\n]+$/.test(cut), cut).toBe(true);
    }
  });
});

test("numbers and times are written in their shortest form", () => {
  expect([0, 250, 1500, 90_000, 120_000, 3_600_000].map(durationText)).toEqual([
    "0ms",
    "250ms",
    "1.5s",
    "90s",
    "2m",
    "1h",
  ]);
  expect(nodesText([0, 1, 2, 5, 7, 8])).toBe("0..2,5,7,8");
  expect(nodesText([])).toBe("nobody");
  expect(nodesText([0, 2, 4, 6, 8, 10, 12])).toBe("7 nodes");
});
