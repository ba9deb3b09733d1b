/** The samples of the README, the manual and `examples` are safe to copy: a member that other machines can reach has a key. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../../", import.meta.url));
const read = (path: string) => readFileSync(root + path, "utf8");
const filesIn = (folder: string, ending: RegExp) =>
  readdirSync(root + folder, { recursive: true, encoding: "utf8" })
    .filter((name) => ending.test(name))
    .map((name) => `${folder}/${name}`);

const pages = ["README.md", ...filesIn("docs", /^(?!api).*\.md$/)];
const programs = [...filesIn("examples", /^(?!.*node_modules).*\.([cm]?js|ts)$/), ...filesIn("deploy", /\.[cm]js$/)];

const startsNode = /await create(Node|Memberlist|Device)\(/;
const startsCommand = /^(?:\S+=\S+ |npx )?hearsay (agent|device) /;

/** The code blocks of a page that start a node, and its command lines that start an agent or a device. */
function samplesOf(page: string): string[] {
  const blocks = [...read(page).matchAll(/^```(js|ts|sh)\n(.*?)^```/gms)];
  return blocks.flatMap(([, language, code]) => {
    if (language !== "sh") return startsNode.test(code!) ? [code!] : [];
    const lines = code!.replaceAll("\\\n", " ").split("\n");
    return lines.filter((line) => startsCommand.test(line));
  });
}

const isOnLoopback = (sample: string) => /bind(: "|=)127\./.test(sample);
/** Both forms fail if the variable is missing or empty. */
const hasKey = (sample: string) => /\[process\.env\.HEARSAY_ENCRYPT_KEY!?\]|\$\{HEARSAY_ENCRYPT_KEY:\?\}/.test(sample);
/** `optionsFromEnv` demands a key beyond loopback, unless the sample replaces its address. */
const readsEnvironment = (sample: string) => sample.includes("optionsFromEnv(") && !/\bbind:/.test(sample);
/** The samples for running pools, which have their keys in files. */
const hasKeyInFile = (sample: string) => /-keyring-file=|-config-dir=\/etc\/serf/.test(sample);

test("each sample binds loopback, or has a key", () => {
  const samples = [...pages.flatMap(samplesOf), ...programs.map(read).filter((text) => startsNode.test(text))];
  expect(samples.length).toBeGreaterThan(40);
  const safeForms = [isOnLoopback, hasKey, hasKeyInFile, readsEnvironment];
  expect(samples.filter((sample) => !safeForms.some((isSafe) => isSafe(sample)))).toEqual([]);
});

test("each paragraph that advises a seed on loopback has a key", () => {
  const advice = pages
    .flatMap((page) => read(page).split("\n\n"))
    .filter((text) => text.includes("HEARSAY_SEEDS=127."));
  expect(advice.length).toBeGreaterThan(0);
  expect(advice.filter((text) => !text.includes("HEARSAY_ENCRYPT_KEY"))).toEqual([]);
});

test("each file that takes a key from the environment says how to make one", () => {
  const files = [...pages, ...programs].filter((path) => hasKey(read(path)));
  expect(files.filter((path) => !/(hearsay|consul) keygen/.test(read(path)))).toEqual([]);
});

test("each page that begins with such a sample shows the form for loopback", () => {
  const beginning = (page: string) => /^```\w*\n(.*?)^```/ms.exec(read(page))?.[1] ?? "";
  // This page needs other machines: the hosts of a service.
  const exempt = ["docs/agent/systemd.md"];
  const found = pages.filter((page) => hasKey(beginning(page)) && !exempt.includes(page));
  expect(found).toContain("docs/agent/configuration.md");
  expect(found.filter((page) => !read(page).includes("127.0.0.1"))).toEqual([]);
});

test("the firewall rules open each port range that a sample binds", () => {
  const ranges = new Set(pages.flatMap(samplesOf).flatMap((sample) => sample.match(/(?<=bind: "\S+:)\d+-\d+/g) ?? []));
  expect(ranges.size).toBeGreaterThan(0);
  for (const range of ranges) {
    for (const protocol of ["udp", "tcp"]) {
      expect(read("docs/production/ports.md")).toContain(`${protocol} dport ${range} accept`);
      expect(read("docs/production/ports.md")).toContain(`port ${range.replace("-", ":")} proto ${protocol}`);
    }
  }
});

test("no sample passes a secret as a flag", () => {
  const lines = [...pages, ...filesIn("deploy", /\.|Dockerfile/)].flatMap((path) => {
    const text = read(path);
    return (path.endsWith(".md") ? (text.match(/^```.*?^```/gms) ?? []).join("\n") : text).split("\n");
  });
  expect(
    lines.filter((line) => / -(encrypt|rpc-auth|http-token|install|use)[= ](?!-)|keys .*-remove[= ](?!-)/.test(line)),
  ).toEqual([]);
});
