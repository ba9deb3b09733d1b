/** The structure that ARCHITECTURE.md describes: the order of the layers, one home for each feature, and the size of the parts. */
import { readFileSync } from "node:fs";
import { dirname } from "node:path/posix";
import { describe, expect, test } from "vitest";
import { importCircles } from "./import-circles.ts";
import { allSources } from "./sources.ts";

const serf = ["core", "wire", "serf"];
const pure = [...serf, "mesh"];
/** The folders `protocol` of each package's features. */
const protocols = ["features/protocol", "fleet/protocol"];
/** The layers that each layer may import. */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  core: [],
  wire: ["core"],
  serf: ["core", "wire"],
  mesh: serf,
  node: pure,
  agent: [...pure, "node"],
  "features/protocol": pure,
  features: [...pure, "features/protocol", "node", "agent"],
  "fleet/protocol": [...pure, "features/protocol"],
  fleet: [...pure, ...protocols, "node", "agent", "features"],
  sim: [...pure, ...protocols],
  experiments: [...pure, ...protocols, "sim"],
  dashboard: ["sim", "experiments", "agent"],
  hearsay: [...pure, ...protocols, "node", "agent", "features", "fleet", "sim", "experiments"],
};

const packageOf = (path: string) => path.split("/")[0]!;
const layerOf = (path: string) =>
  packageOf(path) + (/^(features|fleet)\/[^/]+\/protocol\//.test(path) ? "/protocol" : "");
const featureOf = (path: string) => /^(?:features|fleet)\/([^/]+)\//.exec(path)?.[1];
const imports = allSources.flatMap(({ path, imports }) =>
  imports.flatMap(({ file }) => (file ? [{ from: path, to: file }] : [])),
);
const features = [...new Set(allSources.flatMap(({ path }) => featureOf(path) ?? []))];

/** The imports between the groups to which the files belong. */
function graphOf(groupOf: (path: string) => string | undefined): Map<string, string[]> {
  const graph = new Map<string, string[]>();
  for (const { from, to } of imports) {
    const [a, b] = [groupOf(from), groupOf(to)];
    if (a && b && a !== b && !graph.get(a)?.includes(b)) graph.set(a, [...(graph.get(a) ?? []), b]);
  }
  return graph;
}

test("a layer imports only the layers below it", () => {
  expect(new Set(allSources.map(({ path }) => layerOf(path)))).toEqual(new Set(Object.keys(mayImport)));
  const isAllowed = (from: string, to: string) => from === to || mayImport[from]!.includes(to);
  expect(imports.filter(({ from, to }) => !isAllowed(layerOf(from), layerOf(to)))).toEqual([]);
});

describe("import cycles", () => {
  test("are found, however long", () => {
    const graph = new Map(Object.entries({ a: ["b", "c"], b: ["c"], c: ["a", "d"], d: ["e"], e: [] }));
    expect(importCircles(graph)).toEqual([["a", "b", "c"]]);
  });

  test.each([
    ["files", (path: string) => path],
    ["folders", dirname],
    ["features", featureOf],
  ])("there are none between %s", (_, groupOf) => {
    expect(importCircles(graphOf(groupOf))).toEqual([]);
  });
});

test.each(features)("the README of %s names the features that it imports", (name) => {
  const home = packageOf(allSources.find(({ path }) => featureOf(path) === name)!.path);
  const readme = readFileSync(new URL(`../../packages/${home}/src/${name}/README.md`, import.meta.url), "utf8");
  const named = [.../^Depends on .*/m.exec(readme)![0].matchAll(/\[([\w-]+)\]/g)].map(([, other]) => other);
  expect(named.sort()).toEqual((graphOf(featureOf).get(name) ?? []).sort());
});

describe("names of features", () => {
  /** Distinctive words of each feature. They are sought in identifiers and strings, in lower case and split into words. */
  const wordsOf: Readonly<Record<string, string>> = {
    state:
      "shared keys?|replicated state|state (file|feature|message)|(wide|region) state|clock (ahead|behind|refused|notices?)",
    counters: "and counters|many counters|counters? (add|ends|overflow|feature|message)",
    aggregates: "aggregates?(?! errors)",
    channels: "channels?",
    files: "(publish|fetch) file|publishers?|files? (dir|feature|message|prefix|progress|storage)",
    devices: "devices?(?! tree)|gateways?",
    rollouts: "roll ?outs?",
    identity: 'identity(?!")|signed claims|(admission|no) ticket|revoked|revocations?',
    levels:
      "(?<=option |has |[./])levels|levels (error|extension|feature|message|need|port)|bridges?|retry join wan|upper pool",
    detectors: "phi|damp(ed|ing|able)|cut detector|crash (grace|reports?|message)|has crashed",
    requests: "requests? (extension|feature|message)|no handler|handler failed|reply lost",
    processes: "process (id|message)|member restart",
    schedule: "scheduled jobs?",
    ring: "ring (feature|change|host)|node ring",
    "rate-limit": "(express|fastify) store|nest storage",
    cache: "create cache|keyv",
    "socket-io": "socket\\.io",
    terminals: "remote commands|terminal (streams|message)|member greetings",
    "dial-back": "dial ?backs?",
    "broadcast-tree": "broadcast tree|plumtree|tree (extension|feature|message)",
  };

  /** The files that may name every feature. */
  const mayNameAll = [
    /^hearsay\/(features|command-line)\.ts/, // The lists of features.
    /^hearsay\/gossip-port\//, // The list of what a node serves to terminals.
    /^hearsay\/(api|app|cache|index|dashboard|rate-limit|socket\.io)\.ts|^node\/api\/(api|errors)\.ts/, // The public types, with the error codes.
    /^core\/model\/extension-types\.ts/, // The table of message types and capability letters.
    /^(sim|experiments|dashboard|hearsay\/(commands|test-pool))\//, // The simulator with its commands and test pool, and the pages.
  ];

  /** Files, the words that they may use, and the reason. */
  const exceptions: readonly (readonly [files: RegExp, words: RegExp, reason: string])[] = [
    [
      /^(mesh\/model\/extension|core\/context\/(peer-choice|zoned-peers)|features\/state\/protocol\/(model\/(neighbours|peers)|gossip\/routes|lineage\/pool-contact))\.ts|^features\/(channels|counters)\//,
      /^bridge/,
      "a role in every scope over several zones",
    ],
    [
      /^hearsay\/app\/servers\.ts/,
      /^(channel|socket\.io)/,
      "`node:diagnostics_channel`, and the servers that `run` closes",
    ],
    [
      /^agent\/http\/activity\//,
      /^(channel|no handler|handler failed)/,
      "the dashboard's figures, and its requests for them",
    ],
    [
      /^(mesh\/model\/key-result|node\/(api\/serf-api|keys\/device-count|calls\/serf-calls))\.ts|^(agent|fleet\/levels)\/.*\/(wide-)?key(s|-messages|-change)\.ts/,
      /^(device|gateway)/,
      "the public field `KeyResult.devices`, which any member can ask for",
    ],
    [/^agent\/cli\/specs\/messages\.ts/, /^device/, "the help of `keys -force`"],
    [/^mesh\/peers\/foreign-zones\.ts/, /^levels/, "a member without the feature must also keep zones apart"],
    [/^features\/channels\//, /^publisher/, "the sending end of publish/subscribe"],
    [/^features\/requests\/node\/tracing\.ts/, /^channel/, "the channels of node:diagnostics_channel"],
    [/^(mesh|node|agent)\//, /^damp/, "the public field `Member.damped`, and the events that set it"],
    [
      /^(core\/(model\/evidence|swim)|serf\/serf|node\/(health\/explain|port\/local-port)|agent\/rpc\/messages\/evidence-text)\.ts/,
      /^(phi|revoked|has crashed)/,
      "the public type `Evidence`, and its texts",
    ],
    [
      /^mesh\/model\/types\.ts/,
      /^(revoked|no ticket)/,
      "the causes of the event `acceptance`, a published type of the simulator",
    ],
    [
      /^(node\/options\/call-checks|agent\/cli\/specs\/messages|features\/channels\/cli\/feature)\.ts/,
      /^(levels|retry join wan)/,
      "texts that name the option which a wide scope needs",
    ],
    [
      /^(node\/(health\/health|log\/drop-text)|agent\/http\/openapi)\.ts/,
      /^(shared keys|and counters|replicated state)/,
      "texts that use the docs' words for the data of all extensions",
    ],
    [
      /^(features\/state\/(agent\/part|node\/(store\/state-file|state-tables))|fleet\/levels\/node\/handover)\.ts/,
      /^(and counters|aggregates|channels)/,
      "texts that list what one option, file or handoff covers",
    ],
    [
      /^features\/state\/protocol\/config\/reserved-keys\.ts/,
      /^(device|rollout|file prefix)/,
      "the table of reserved keys, which a node hides even if it lacks their feature",
    ],
    [
      /^mesh\/(model\/extension|connections\/(connection-table|link))\.ts/,
      /^process id/,
      "a connection belongs to one process",
    ],
    [/^(core|serf|wire)\//, /^process id/, "claims and leaves name their process"],
    [
      /^features\/(cache\/node\/lost-writes|state\/node\/confirmation\/confirmations)\.ts/,
      /^process id/,
      "the public field `Member.processId`",
    ],
    [/^fleet\/levels\//, /^aggregate/, "the reports of a zone have a field for summaries of aggregates"],
    [/^node\/log\/diagnostics\.ts/, /^channel/, "`node:diagnostics_channel`"],
    [/^node\/network\/free-buffer\.ts/, /^channel/, "`MessageChannel`"],
  ];

  const graph = graphOf(featureOf);
  const withDependencies = (name: string): string[] => [name, ...(graph.get(name) ?? []).flatMap(withDependencies)];

  /** The words of features on which the file does not depend. */
  function foreignWords(path: string, code: string): string[] {
    if (mayNameAll.some((files) => files.test(path))) return [];
    const known = withDependencies(featureOf(path) ?? "");
    const foreign = features.filter((name) => !known.includes(name)).flatMap((name) => wordsOf[name] ?? []);
    const words = code.replace(/(?<=[a-z])(?=[A-Z])|[-_]/g, " ").toLowerCase();
    return [...new Set(words.match(new RegExp(`\\b(${foreign.join("|")})\\b`, "g")))];
  }

  const found = allSources.flatMap(({ path, code }) => foreignWords(path, code).map((word) => ({ path, word })));
  const covers = ([files, words]: (typeof exceptions)[number], { path, word }: (typeof found)[number]) =>
    files.test(path) && words.test(word);

  test("appear only in the feature, and in the features that depend on it", () => {
    expect(Object.keys(wordsOf).sort()).toEqual(features.toSorted());
    expect(found.filter((one) => !exceptions.some((exception) => covers(exception, one)))).toEqual([]);
  });

  test("each exception is still needed", () => {
    expect(exceptions.filter((exception) => !found.some((one) => covers(exception, one)))).toEqual([]);
  });

  test("are found in identifiers and strings", () => {
    const code = 'if (hasRollouts) fail("CHANNEL_FULL", "state-file")';
    expect(foreignWords("node/node.ts", code)).toEqual(["rollouts", "channel", "state file"]);
    expect(foreignWords("features/counters/node/feature.ts", code)).toEqual(["rollouts", "channel"]);
  });
});

test("no folder has over 24 source files", () => {
  const folders = allSources.map(({ path }) => dirname(path));
  expect([...new Set(folders)].filter((folder) => folders.filter((one) => one === folder).length > 24)).toEqual([]);
});

// ARCHITECTURE.md lists the folders of the features.
test.each(Object.keys(mayImport).filter((layer) => !/^(features|fleet)/.test(layer)))(
  "the README of %s lists its folders",
  (name) => {
    const readme = readFileSync(new URL(`../../packages/${name}/README.md`, import.meta.url), "utf8");
    const listed = Array.from(readme.matchAll(/^\| `([\w-]+)/gm), ([, folder]) => folder);
    const own = allSources.filter(({ path }) => packageOf(path) === name);
    const folders = new Set(own.flatMap(({ path }) => dirname(path).split("/")[1] ?? []));
    expect([...folders].filter((folder) => !listed.includes(folder))).toEqual([]);
  },
);
