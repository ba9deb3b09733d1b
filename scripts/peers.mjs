// @ts-check
/**
 * Finds the external programs and system features that the interop tests need, installs them where possible, and names those
 * that are missing.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { accessSync, constants, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { delimiter, join } from "node:path";
import { root, run, SetupError } from "./bootstrap.mjs";
import { cached, findCached } from "./cache.mjs";

/**
 * @typedef {object} Peers
 * @property {string | undefined} serf path of HashiCorp's serf
 * @property {string | undefined} prometheus path of the Prometheus server; `promtool` is in the same folder
 * @property {string | undefined} alertmanager path of Debian's Alertmanager
 * @property {boolean} namespaces whether network namespaces with packet filters can be created
 * @property {boolean} shells whether zsh and fish are installed, for tests of the completion scripts
 * @property {string | undefined} chromium path of a Chromium browser, for tests of the pages
 */

/** Administration tools, and the programs that they call, are often missing from a user's PATH. */
const searchPath = [...(process.env.PATH ?? "").split(delimiter), "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
/** PATH with these folders, for processes that run the peers. */
export const toolPath = searchPath.join(delimiter);
const env = { ...process.env, PATH: toolPath, DEBIAN_FRONTEND: "noninteractive" };

/** Finds the installed peers. Makes no lasting changes.
 *  @returns {Promise<Peers>} */
export async function findPeers() {
  const find = (/** @type {string} */ name) => which(name) || cachedProgram(debianEntry(name), `usr/bin/${name}`);
  const serf = process.env.HEARSAY_SERF || find("serf");
  const prometheus = process.env.HEARSAY_PROMETHEUS || find("prometheus");
  const chromium = process.env.HEARSAY_CHROMIUM || which("chromium") || which("google-chrome");
  const alertmanager = process.env.HEARSAY_ALERTMANAGER || find("prometheus-alertmanager");
  return { serf, prometheus, alertmanager, namespaces: await canNetns(), shells: hasShells(), chromium };
}

/**
 * Installs missing peers if possible, then finds them. Debian's serf, prometheus and Alertmanager are unpacked into the cache,
 * which needs no root and starts no service.
 * The namespace tools, the shells and Chromium are installed only if this process runs as root.
 * @returns {Promise<Peers>}
 */
export async function bringPeers() {
  let peers = await findPeers();
  if (
    peers.serf &&
    peers.prometheus &&
    peers.alertmanager &&
    peers.namespaces &&
    peers.shells &&
    peers.chromium &&
    missingPrograms().length === 0
  )
    return peers;
  if (!which("apt-get")) return peers;
  const isRoot = process.getuid?.() === 0;
  const wanted = [
    ...(which("nft") && which("ip") ? [] : ["iproute2", "nftables"]),
    ...(hasShells() ? [] : ["zsh", "fish"]),
    ...(peers.chromium ? [] : ["chromium"]),
    ...missingPrograms(),
  ];
  const tools = isRoot && wanted.length > 0;
  if (peers.serf && peers.prometheus && peers.alertmanager && !tools) return peers;
  process.stderr.write("hearsay: installing the peers for the interop tests ... ");
  const fetch = async () => {
    const serf = peers.serf !== undefined || (await unpack("serf"));
    const prometheus = peers.prometheus !== undefined || (await unpack("prometheus"));
    const alertmanager = peers.alertmanager !== undefined || (await unpack("prometheus-alertmanager"));
    const install = ["install", "-y", "-qq", "--no-install-recommends", ...wanted];
    return serf && prometheus && alertmanager && (!tools || (await apt(install)));
  };
  if (!(await fetch()) && isRoot && (await apt(["update", "-qq"]))) await fetch();
  peers = await findPeers();
  process.stderr.write(peers.serf && peers.prometheus && peers.alertmanager ? "done\n" : "not possible here\n");
  return peers;
}

/** One line for each missing peer: the tests that need it, and how to install it.
 *  @param {Peers} peers */
export function missing(peers) {
  const lines = [];
  if (!peers.serf)
    lines.push(
      "interop with real serf agents: install serf (Debian and Ubuntu: apt-get install serf), or set HEARSAY_SERF",
    );
  if (!peers.prometheus) lines.push("metrics read by Prometheus: install prometheus, or set HEARSAY_PROMETHEUS");
  if (!peers.alertmanager)
    lines.push("a raw pool with Alertmanager: install prometheus-alertmanager, or set HEARSAY_ALERTMANAGER");
  if (!peers.namespaces)
    lines.push("interop with cut networks: needs Linux, root, and ip and nft (apt-get install iproute2 nftables)");
  if (!peers.chromium)
    lines.push("pages in a browser: install chromium (apt-get install chromium), or set HEARSAY_CHROMIUM");
  if (missingPrograms().length > 0)
    lines.push(
      `services, containers, proxies, links with delay and the examples for a sidecar: apt-get install ${missingPrograms().join(" ")}`,
    );
  if (!findPm2()) lines.push("workers under PM2: FULL=true npm test installs it, if npm reaches its registry");
  if (!findLimiters())
    lines.push("versions of rate limiters: FULL=true npm test installs them, if npm reaches its registry");
  if (!findFramework("nestjs") || !findFramework("jest-29") || !findFramework("yarn") || !findFramework("loggers"))
    lines.push("Jest, NestJS, Yarn and loggers: FULL=true npm test installs them, if npm reaches its registry");
  return [...lines, ...missingHttpPeers(), ...missingShells()];
}

/** Debian packages of missing programs: for the tests of `deploy/`, of load balancers and of distance, and for examples in other languages. */
function missingPrograms() {
  const programs = {
    "systemd-analyze": "systemd",
    tini: "tini",
    python3: "python3",
    go: "golang-go",
    curl: "curl",
    jq: "jq",
    haproxy: "haproxy",
    vde_switch: "vde-switch",
    wirefilter: "vde-wirefilter",
  };
  return Object.entries(programs).flatMap(([program, name]) => (which(program) ? [] : [name]));
}

/** The generator of a Python client, and its libraries. With `--no-deps`, a library that the file does not pin is missing. */
const requirements = join(root, "interop/clients/generated-client-requirements.txt");
/** The cache's virtual environment with these requirements. */
const pythonEntry = () =>
  `python-${shortHash(readFileSync(requirements, "utf8") + systemRelease() + pythonIdentity())}`;

/** Paths of the programs that the tests of the HTTP API run. `python` has the generator and the libraries of its clients. */
export function findHttpPeers() {
  return {
    nginx: which("openssl") && (which("nginx") || cachedProgram(debianEntry("nginx"), "usr/sbin/nginx")),
    haproxy: which("haproxy"),
    python: cachedProgram(pythonEntry(), "bin/python"),
  };
}

/** Installs them if possible. nginx is unpacked like serf, so that no service starts. */
export async function bringHttpPeers() {
  const withApt = async (/** @type {() => Promise<boolean>} */ attempt, /** @type {string} */ needed) => {
    if ((await attempt()) || process.getuid?.() !== 0 || !which("apt-get")) return;
    await apt(["update", "-qq"]);
    if (await apt(["install", "-y", "-qq", "--no-install-recommends", needed])) await attempt();
  };
  const nginx = async () => findHttpPeers().nginx !== undefined || ((await unpack("nginx")) && !!which("openssl"));
  const python = () =>
    bring(pythonEntry(), async (folder) => {
      await step("python3", ["-m", "venv", folder]);
      await step(join(folder, "bin/pip"), ["install", "--quiet", "--no-deps", "-r", requirements]);
    });
  await withApt(nginx, "openssl");
  await withApt(python, "python3-venv");
}

/** The npm package of PM2, and its entry in the cache. */
const pm2 = "pm2@7.0.4";

/** Path of PM2's command. */
export function findPm2() {
  return cachedProgram(pm2, "node_modules/pm2/bin/pm2");
}

/** The versions of rate limiters beside those in `devDependencies`, with their frameworks. docs/guides/rate-limit.md names them. */
const limiters = [
  "fastify-4@npm:fastify@4.29.1",
  "fastify-rate-limit-8@npm:@fastify/rate-limit@8.1.1",
  "fastify-rate-limit-9@npm:@fastify/rate-limit@9.1.0",
  "fastify-rate-limit-10@npm:@fastify/rate-limit@10.3.0",
  "express-rate-limit-6@npm:express-rate-limit@6.11.2",
  "express-rate-limit-7@npm:express-rate-limit@7.5.1",
  "throttler-5@npm:@nestjs/throttler@5.2.0",
  "throttler-6@npm:@nestjs/throttler@6.8.0",
  "@nestjs/common@10.4.20",
  "@nestjs/core@10.4.20",
  "@nestjs/platform-express@10.4.20",
  "reflect-metadata@0.2.2",
  "rxjs@7.8.2",
];
const limitersEntry = `rate-limiters-${shortHash(limiters.join())}`;

/** The folder whose `node_modules` has them. */
export function findLimiters() {
  return findCached(limitersEntry);
}

/** The packages of the NestJS example include Jest 30 and ts-jest. */
const frameworks = {
  nestjs: packagesOfExample("nestjs"),
  "jest-29": ["jest@29.7.0"],
  yarn: ["@yarnpkg/cli-dist@4.19.0"],
  loggers: ["pino@10.4.0", "winston@3.19.0", "bunyan@2.0.5"],
};
/** @param {keyof typeof frameworks} name */
const frameworkEntry = (name) => `${name}-${shortHash(frameworks[name].join())}`;

/** The folder whose `node_modules` has a framework. @param {keyof typeof frameworks} name */
export function findFramework(name) {
  return findCached(frameworkEntry(name));
}

/** @param {string} name of a folder in `examples` */
function packagesOfExample(name) {
  const manifest = JSON.parse(readFileSync(join(root, "examples", name, "package.json"), "utf8"));
  return Object.entries({ ...manifest.dependencies, ...manifest.devDependencies }).map((entry) => entry.join("@"));
}

/** Installs the packages whose types the samples of the guides use. */
export async function bringPackagesOfSamples() {
  await Promise.all([
    npmInstall(frameworkEntry("nestjs"), frameworks.nestjs),
    npmInstall(frameworkEntry("loggers"), frameworks.loggers),
  ]);
}

/** Installs PM2, Yarn, Jest and the rate limiters. Only the full tier needs them. */
export async function bringNpmPeers() {
  await Promise.all([
    npmInstall(pm2, [pm2]),
    npmInstall(limitersEntry, ["--legacy-peer-deps", ...limiters]),
    npmInstall(frameworkEntry("jest-29"), frameworks["jest-29"]),
    npmInstall(frameworkEntry("yarn"), frameworks.yarn),
  ]);
}

/** The versions of Node.js for the simulations. They take about a third less CPU time on `fast` than on the `oldest` supported one. */
export const nodeVersions = { fast: "26.15.1", oldest: "20.19.0" };

/** Installs a version of Node.js, and returns the path of its program. Where it cannot be installed or run, returns the running Node.js.
 *  @param {string} version */
export async function bringNode(version) {
  const name = `node-${process.platform}-${process.arch}`;
  const entry = `${name}@${version}`;
  const isPublished = process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
  if (isPublished) await npmInstall(entry, [entry]);
  const program = cachedProgram(entry, `node_modules/${name}/bin/node`);
  if (program && (await run(program, ["--version"])).code === 0) return program;
  process.stderr.write(`hearsay: Node.js ${version} is not available, so the simulations run on ${process.version}\n`);
  return process.execPath;
}

/** Installs npm packages into an entry of the cache.
 *  @param {string} entry
 *  @param {string[]} args */
function npmInstall(entry, args) {
  return bring(entry, (folder) =>
    step("npm", ["install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund", ...args]),
  );
}

function missingHttpPeers() {
  const { nginx, python } = findHttpPeers();
  return [
    ...(nginx ? [] : ["the agent behind a proxy: apt-get install nginx openssl"]),
    ...(python ? [] : ["a generated client: FULL=true npm test installs it, with python3-venv and access to PyPI"]),
  ];
}

/** The same for the unit tests, which need only the shells. */
export function missingShells() {
  if (hasShells()) return [];
  return ["completion scripts read by their shells: install zsh and fish (apt-get install zsh fish)"];
}

function hasShells() {
  return which("zsh") !== undefined && which("fish") !== undefined;
}

/** Whether network namespaces can be created here, connected and filtered. Tries it. */
async function canNetns() {
  if (process.platform !== "linux" || process.getuid?.() !== 0 || !which("ip") || !which("nft")) return false;
  const name = `hearsay-probe-${process.pid}`;
  const steps = [
    ["ip", "netns", "add", name],
    ["ip", "-n", name, "link", "add", "probe0", "type", "veth", "peer", "name", "probe1"],
    ["ip", "-n", name, "link", "add", "probe2", "type", "bridge"],
    ["ip", "netns", "exec", name, "nft", "add", "table", "inet", "probe"],
  ];
  let works = true;
  for (const [command = "", ...args] of steps) works &&= (await run(command, args, { env })).code === 0;
  await run("ip", ["netns", "del", name], { env });
  return works;
}

/** Unpacks a Debian package into the cache. Returns whether that worked.
 *  @param {string} name */
function unpack(name) {
  return bring(debianEntry(name), async (folder) => {
    // When run by root, apt warns that its own user cannot write to this folder. The download works anyway.
    await step("apt-get", ["download", "-qq", name], folder);
    const [archive = ""] = readdirSync(folder);
    await step("dpkg-deb", ["-x", archive, "."], folder);
    rmSync(join(folder, archive));
  });
}

/** @param {string} name of a Debian package */
function debianEntry(name) {
  return `${name}-${shortHash(systemRelease())}`;
}

/** Describes the distribution. Its upgrade changes the packages, and the libraries that cached programs link. */
function systemRelease() {
  return existsSync("/etc/os-release") ? readFileSync("/etc/os-release", "utf8") : "";
}

/** Describes the interpreter that makes virtual environments, which link to it. */
function pythonIdentity() {
  return (
    spawnSync("python3", ["-c", "import sys; print(sys.executable, sys.version)"], { encoding: "utf8" }).stdout ?? ""
  );
}

/** @param {string} text */
function shortHash(text) {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

/** Fills an entry of the cache, unless it is complete. Returns false if a step fails.
 *  @param {string} entry
 *  @param {(folder: string) => Promise<void>} fill */
async function bring(entry, fill) {
  try {
    await cached(entry, fill);
    return true;
  } catch (error) {
    if (error instanceof SetupError) return false;
    throw error;
  }
}

/** @param {string} command
 *  @param {readonly string[]} args */
async function step(command, args, cwd = root) {
  if ((await run(command, args, { cwd, env })).code !== 0) throw new SetupError(`${command} failed`);
}

/** @param {string} entry of the cache
 *  @param {string} path within the entry */
function cachedProgram(entry, path) {
  const folder = findCached(entry);
  return folder && executable(join(folder, path));
}

/** @param {string[]} args */
async function apt(args) {
  return (await run("apt-get", args, { env })).code === 0;
}

/** @param {string} program */
function which(program) {
  for (const dir of searchPath) {
    const found = dir && executable(join(dir, program));
    if (found) return found;
  }
  return undefined;
}

/** @param {string} path */
function executable(path) {
  if (!existsSync(path)) return undefined;
  try {
    accessSync(path, constants.X_OK);
    return path;
  } catch {
    return undefined;
  }
}
