/**
 * The application of `deploy/app`: its containers, started without a container engine, form a pool with each platform's variables.
 * The variables come from its Compose file, its Kubernetes manifest and the manual's `fly.toml`. The application also starts if DNS
 * lists only containers that pass the image's health check.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { rolldown } from "rolldown";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { mendedMs, Pool, waitFor } from "../harness.ts";
import { type Host, ipv6Of, Network } from "../network.ts";
import { Container, canRunImage } from "./container.ts";

type Variables = Readonly<Record<string, string>>;

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const key = Buffer.alloc(32, 1).toString("base64");
const page = read("docs/production/container-platforms.md");
const dockerfile = read("deploy/app/Dockerfile");
const command: readonly string[] = JSON.parse(/^CMD (.*)$/m.exec(dockerfile)![1]!);
const ofImage: Variables = Object.fromEntries(
  /^ENV (.*)$/m
    .exec(dockerfile)![1]!
    .split(" ")
    .map((pair) => pair.split("=")),
);
const healthCheck = ["sh", "-c", /^HEALTHCHECK .*? CMD (.*)$/m.exec(dockerfile)![1]!];

/** The variables of the Compose file, whose values have the forms `${NAME:-default}` and `${NAME:?message}`. */
function composeVariables(shell: Variables): Variables {
  const environment: Variables = parse(read("deploy/app/compose.yaml")).services.web.environment;
  const expand = (text: string) =>
    text.replace(/^\$\{(\w+):(?:-(.*)|\?.*)\}$/, (_, name, fallback) => shell[name] ?? fallback);
  return Object.fromEntries(Object.entries(environment).map(([name, text]) => [name, expand(text)]));
}

interface PodVariable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string }; readonly secretKeyRef?: Variables };
}

const manifests = parseAllDocuments(read("deploy/app/kubernetes.yaml")).map((each) => each.toJS());
const headless = manifests.find(({ spec }) => spec.clusterIP === "None");
const { template } = manifests.find(({ kind }) => kind === "Deployment").spec;
const [pod] = template.spec.containers;

function podVariables(podIp: string): Variables {
  const [, secret, entry] = /create secret generic (\S+) --from-literal=(\w+)=/.exec(page)!;
  const valueOfVariable = ({ value, valueFrom }: PodVariable) => {
    if (valueFrom?.fieldRef?.fieldPath === "status.podIP") return podIp;
    if (valueFrom?.secretKeyRef) expect(valueFrom.secretKeyRef).toEqual({ name: secret, key: entry });
    return value ?? key;
  };
  return Object.fromEntries(pod.env.map((variable: PodVariable) => [variable.name, valueOfVariable(variable)]));
}

function flyVariables(): Variables {
  const pairs = [...page.matchAll(/^([A-Z_]+) = "(.*)"$/gm)].map(([, name, value]) => [name, value]);
  return { ...Object.fromEntries(pairs), HEARSAY_ENCRYPT_KEY: key };
}

/** `app.mjs` in one file with the packages that the Dockerfile installs. */
let program = "";
beforeAll(async () => {
  const input = fileURLToPath(new URL("../../deploy/app/app.mjs", import.meta.url));
  const build = await rolldown({ input, platform: "node", logLevel: "silent" });
  program = (await build.generate({ codeSplitting: false })).output[0].code;
});

test("the Dockerfile installs the packages that the application imports", () => {
  const imported = read("deploy/app/app.mjs").match(/(?<=from ")(?!node:|hearsay)[^"]+/g);
  expect(dockerfile.match(/\S+(?=@\d)/g)).toEqual(imported);
});

/** A container with the files that the Dockerfile copies and installs. */
function container(host: Host, name: string): Container {
  const made = new Container(host, name);
  onTestFinished(() => made[Symbol.dispose]());
  made.write("app/app.mjs", program);
  return made;
}

/** The body of the answer. Undefined if the request fails, or its status is 400 or more. */
function get(from: Container, path: string): Promise<string | undefined> {
  return from.exec(["curl", "--silent", "--fail", `http://127.0.0.1:8080${path}`]).catch(() => undefined);
}

const ipv4Of = ({ address }: Host) => address;

const platforms = [
  { name: "Compose", seed: "web", addressOf: ipv4Of, variables: () => composeVariables({ HEARSAY_ENCRYPT_KEY: key }) },
  {
    name: "Swarm",
    seed: "tasks.web",
    addressOf: ipv4Of,
    variables: () => composeVariables({ HEARSAY_ENCRYPT_KEY: key, SEEDS: /SEEDS=(\S+) docker stack/.exec(page)![1]! }),
    listsOnlyHealthy: true,
  },
  { name: "Kubernetes with IPv4", seed: headless.metadata.name, addressOf: ipv4Of, variables: podVariables },
  { name: "Kubernetes with IPv6", seed: headless.metadata.name, addressOf: ipv6Of, variables: podVariables },
  { name: "Fly.io", seed: "shop.internal", addressOf: ipv6Of, variables: flyVariables, ownName: "fly-local-6pn" },
];

test("the headless service lists the pods of the Deployment before they are ready", () => {
  expect(headless.spec).toMatchObject({ publishNotReadyAddresses: true, selector: template.metadata.labels });
});

test("a pod keeps serving while its endpoint is removed, and ends before it is killed", () => {
  const { STOP_DELAY_MS, STOP_TIMEOUT_MS } = podVariables("10.0.0.1");
  expect(Number(STOP_DELAY_MS)).toBeGreaterThanOrEqual(5000);
  expect(Number(STOP_TIMEOUT_MS)).toBeLessThan(template.spec.terminationGracePeriodSeconds * 1000);
});

describe.skipIf(!canRunImage)("the containers of the application", () => {
  test.each(platforms)("form a pool, leave it, answer a command, and admit a shell: $name", async (platform) => {
    const { seed, addressOf, variables, listsOnlyHealthy, ownName } = platform;
    await using network = new Network(3);
    if (addressOf === ipv6Of) network.addIPv6();
    await using pool = new Pool("application");
    const containers = network.hosts.map((host, i) => container(host, `web-${i}`));
    const until = (condition: () => Promise<boolean>) =>
      waitFor(condition, mendedMs, () => containers.map(({ output }) => output).join("\n"));
    const publish = () => {
      const seeds = network.hosts.map((host) => `${addressOf(host)} ${seed}\n`).join("");
      for (const each of containers) {
        each.write("etc/hosts", seeds + (ownName ? `${addressOf(each.host)} ${ownName}\n` : ""));
      }
    };
    // Without this line the C library returns only the first address of a name.
    for (const each of containers) each.write("etc/host.conf", "multi on\n");

    if (!listsOnlyHealthy) publish();
    for (const each of containers) await each.start(pool, command, { ...ofImage, ...variables(addressOf(each.host)) });
    for (const each of containers) {
      await until(async () => (await get(each, pod.livenessProbe.httpGet.path)) !== undefined);
      await each.exec(healthCheck);
      // A check of readiness would keep the container out of DNS.
      if (listsOnlyHealthy) expect(await get(each, pod.readinessProbe.httpGet.path)).toBeUndefined();
    }
    if (listsOnlyHealthy) publish();
    for (const each of containers) {
      await until(async () => (await get(each, pod.readinessProbe.httpGet.path)) !== undefined);
    }

    const untilListed = (...statuses: readonly string[]) => {
      const members = network.hosts.map((host, i) => ({
        name: `web-${i}`,
        address: addressOf(host),
        status: statuses[i],
      }));
      return until(async () => (await get(containers[0]!, "/")) === JSON.stringify(members));
    };
    await untilListed("alive", "alive", "alive");
    const last = containers[2]!;
    last.stop("SIGTERM");
    expect(await last.ended, last.output).toBe(0);
    await untilListed("alive", "alive", "left");

    const first = containers[0]!;
    const env = Object.entries({ ...ofImage, ...variables(addressOf(first.host)) }).map((pair) => pair.join("="));
    const { members } = JSON.parse(await first.exec(["sh", "-c", "hearsay status -format=json || [ $? = 3 ]"]));
    expect(members).toMatchObject(["web-0", "web-1"].map((name) => ({ name, status: "alive", health: "ready" })));
    const shell = ["env", ...env, "hearsay", "shell", "-e", "[node.port, ...node.alive().map(({ name }) => name)]"];
    expect(JSON.parse(await first.exec(shell))).toEqual([7961, "web-0", "web-1"]);
  });

  test.each([
    [{ SEEDS: "web" }, "HEARSAY_ENCRYPT_KEY: is not set"],
    [{ HEARSAY_ENCRYPT_KEY: key }, "SEEDS: is not set"],
  ])("stop if a variable is missing: %#", async (variables, message) => {
    await using network = new Network(1);
    await using pool = new Pool("application");
    const only = container(network.hosts[0]!, "web");
    expect(await only.runToEnd(pool, command, { ...ofImage, ...variables })).toBe(1);
    expect(only.output).toContain(message);
  });
});
