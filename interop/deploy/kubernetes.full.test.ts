/**
 * `deploy/kubernetes.yaml`: valid for the Kubernetes API, and its pods, started without Kubernetes, form a pool.
 * The pods use IPv4, IPv6 or both.
 */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { promisify } from "node:util";
import { Ajv } from "ajv";
import { describe, expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { type ListedMember, mendedMs, Pool, program, waitFor } from "../harness.ts";
import { type Host, ipv6Of, Network } from "../network.ts";
import { Container, canRunImage } from "./container.ts";

const run = promisify(execFile);
const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8");

interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly spec: unknown;
}
const manifests: readonly Manifest[] = parseAllDocuments(read("../../deploy/kubernetes.yaml")).map((each) =>
  each.toJS(),
);

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

/** The parts of the pod template that this test uses. */
interface PodContainer {
  readonly args: readonly string[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: unknown;
}

const { template } = manifests.find(({ kind }) => kind === "StatefulSet")!.spec as {
  template: { spec: { containers: readonly PodContainer[] } };
};
const spec = template.spec.containers[0]!;
const argsOf = (podIp: string) => spec.args.map((arg) => arg.replace("$(POD_IP)", podIp));
const bracketed = (address: string) => (address.includes(":") ? `[${address}]` : address);

/** The settings that docs/agent/docker-and-kubernetes.md puts into the secret. */
async function newSecret(): Promise<object> {
  const [, line] = /^(echo .*http_token.*) > private\/agent.json$/m.exec(
    read("../../docs/agent/docker-and-kubernetes.md"),
  )!;
  const { stdout } = await run("sh", [
    "-c",
    `hearsay() { "$0" "$bin" "$@"; }; bin=$1; HEARSAY_ENCRYPT_KEY=$(hearsay keygen); ${line}`,
    ...program("hearsay"),
  ]);
  return JSON.parse(stdout);
}

/**
 * Runs a command as on a kernel without IPv6: a seccomp(2) filter makes socket(AF_INET6, …) fail with EAFNOSUPPORT. The filter
 * loads the number of the call, compares it, loads the first argument, compares it, and returns the error or allows the call.
 */
const WITHOUT_IPV6 = `
import ctypes, errno, os, platform, socket, struct, sys
call = {"x86_64": 41, "aarch64": 198}[platform.machine()]
steps = [(0x20, 0, 0, 0), (0x15, 0, 3, call), (0x20, 0, 0, 16), (0x15, 0, 1, socket.AF_INET6),
         (6, 0, 0, 0x50000 | errno.EAFNOSUPPORT), (6, 0, 0, 0x7fff0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, 2, struct.pack("HP", len(steps), ctypes.addressof(code)), 0, 0) == 0
os.execvp(sys.argv[1], sys.argv[1:])`;

/** Status of the answer to a probe, sent from another host as the kubelet does. 0: none. */
async function probe(from: Host, to: string, { httpGet }: Probe): Promise<number> {
  const port = spec.ports.find(({ name }) => name === httpGet.port)!.containerPort;
  const script = `fetch("http://${bracketed(to)}:${port}${httpGet.path}").then((r) => console.log(r.status), () => console.log(0))`;
  const [program, ...args] = [...from.enter, process.execPath, "-e", script];
  return Number((await run(program!, args)).stdout);
}

const application: readonly Manifest[] = parseAllDocuments(read("../../deploy/app/kubernetes.yaml")).map((each) =>
  each.toJS(),
);

test.each([...manifests, ...application])(
  "the manifest of the $kind $metadata.name is valid",
  ({ apiVersion, kind, ...rest }) => {
    const [version, group = "core"] = apiVersion.split("/").reverse();
    const $ref = `#/$defs/io.k8s.api.${group}.${version}.${kind}`;
    const ajv = new Ajv({ strict: false });
    ajv.validate({ $ref, $defs: JSON.parse(read("../vectors/kubernetes/schema.json")) }, { apiVersion, kind, ...rest });
    expect(ajv.errors).toBeNull();
  },
);

test("no hook ends the agent: the end of process 1 would kill the hook", () => {
  expect(spec.lifecycle).toBeUndefined();
});

describe.skipIf(!canRunImage)("the pods of the manifests", () => {
  // The first address of a pod is its `status.podIP`.
  test.each([
    { families: "IPv4", addressesOf: (host: Host) => [host.address], signal: undefined },
    { families: "IPv6", addressesOf: (host: Host) => [ipv6Of(host)], signal: undefined },
    { families: "both", addressesOf: (host: Host) => [ipv6Of(host), host.address], signal: "SIGTERM" },
  ])("become ready as one pool, and leave it: $families", async ({ families, addressesOf, signal }) => {
    await using network = new Network(3);
    if (families === "IPv6") for (const host of network.hosts) network.readdress(host);
    if (families !== "IPv4") network.addIPv6();
    await using pool = new Pool("kubernetes");
    const secret = await newSecret();
    const containers = network.hosts.map((host, i) => new Container(host, `hearsay-${i}`, secret));
    onTestFinished(() => {
      for (const container of containers) container[Symbol.dispose]();
    });
    for (const container of containers) {
      container.addHost("hearsay", network.hosts.flatMap(addressesOf));
      await container.run(pool, argsOf(addressesOf(container.host)[0]!));
    }
    const explain = () => containers.map(({ output }) => output).join("\n");
    for (const address of network.hosts.flatMap(addressesOf)) {
      await waitFor(async () => (await probe(network.hub, address, spec.readinessProbe)) === 200, mendedMs, explain);
      expect(await probe(network.hub, address, spec.livenessProbe)).toBe(200);
    }

    const [first, , last] = containers;
    const untilListed = (...statuses: readonly string[]) => {
      const expected = network.hosts.map(
        (host, i) => `hearsay-${i} ${bracketed(addressesOf(host)[0]!)}:7946 ${statuses[i]}`,
      );
      const isListed = async () => {
        const { members } = JSON.parse(await first!.exec(["hearsay", "members", "-format=json"]));
        const listed = members.map(({ name, addr, status }: ListedMember) => `${name} ${addr} ${status}`);
        return `${listed}` === `${expected}`;
      };
      return waitFor(isListed, mendedMs, explain);
    };
    await untilListed("alive", "alive", "alive");
    expect(explain()).not.toMatch(/listens only on|bound to IPv4/);
    last!.stop(signal);
    expect(await last!.ended, last!.output).toBe(0);
    await untilListed("alive", "alive", "left");
  });

  test("become ready on a kernel without IPv6", async () => {
    await using network = new Network(1);
    await using pool = new Pool("kubernetes");
    const host = network.hosts[0]!;
    const flags = argsOf(host.address).filter((arg) => !arg.startsWith("-retry-join"));
    const line = [
      ...program("hearsay"),
      "agent",
      "-node=pod",
      "-http-token=secret",
      `-encrypt=${Buffer.alloc(32, 1).toString("base64")}`,
      ...flags,
    ];
    const agent = pool.run([...host.enter, "python3", "-c", WITHOUT_IPV6, ...line]);
    let output = "";
    for (const stream of [agent.stdout!, agent.stderr!]) stream.on("data", (text) => (output += text));
    await waitFor(async () => {
      expect(agent.exitCode, output).toBeNull();
      return (await probe(network.hub, host.address, spec.readinessProbe)) === 200;
    });
    const { stdout } = await run("ip", ["netns", "exec", host.namespace, "ss", "-Hltun"]);
    expect(stdout.match(/0\.0\.0\.0:(7946|7374)/g)).toHaveLength(3);
  });
});
