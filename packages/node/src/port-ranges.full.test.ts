/** Several nodes on a host with equal options: ranges of ports in `bind` and `seeds`, and a function as `seeds`. */

import { hostname } from "node:os";
import { createDevice, createMemberlist, createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { describe, expect, onTestFinished, test } from "vitest";
import { needsLoopbackAddresses } from "../../../tests/needs.ts";
import { parseTarget } from "./network/target.ts";
import { variants } from "./testing/variants.ts";

/** An address of this file alone, so that its ports are free. */
const host = `127.${100 + (process.pid % 100)}.${(process.pid >> 7) % 250}.77`;
const bind = `${host}:7946-7949`;

function recorder() {
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  return { warnings, logger: { trace() {}, debug() {}, info() {}, warn, error: warn } };
}

async function start(options: NodeOptions, create = createNode): Promise<HearsayNode> {
  const node = await create({ bind, ...options });
  onTestFinished(() => node.close());
  return node;
}

describe.each(variants.filter(({ missing }) => !missing))("$where", needsLoopbackAddresses, ({ isolate, create }) => {
  test("nodes that start together take a port each, and form one pool without a warning", async () => {
    const { warnings, logger } = recorder();
    const nodes = await Promise.all([1, 2, 3].map(() => start({ seeds: [host], isolate, logger }, create)));
    expect(nodes.map(({ name }) => name).sort()).toEqual([7946, 7947, 7948].map((port) => `${hostname()}:${port}`));
    await Promise.all(nodes.map((node) => node.ready()));
    await expect.poll(() => nodes.map((node) => node.alive().length)).toEqual([2, 2, 2]);
    expect(warnings).toEqual([]);
  });

  test("a function is called at each attempt, and its errors are reported", async () => {
    const { warnings, logger } = recorder();
    const first = await start({ name: "first" });
    const results = [() => Promise.reject(new Error("quota")), () => [7], async () => [`${host}:7946-7947`]];
    const node = await start({ seeds: () => results.shift()!() as never, isolate, logger }, create);
    expect(node.health().reasons.map(({ message }) => message)).toEqual([expect.stringContaining("quota")]);
    await node.ready();
    expect(warnings).toEqual([
      "seed function(): quota",
      "seed function(): result[0] must be a string of the form host[:port], received 7",
    ]);

    const { processId } = first.local();
    await expect.poll(() => node.member("first")?.processId).toBe(processId);
    const restart = new Promise((resolve) => node.once("member-restart", resolve));
    await first.close();
    const next = await start({ name: "first", seeds: [host] });
    expect(await restart).toMatchObject({ name: "first", processId: next.local().processId });
  });
});

describe("ranges", needsLoopbackAddresses, () => {
  test("the first node of a range is ready; a range without a member is one failure", async () => {
    const node = await start({ seeds: [host] });
    expect(node.health().ready).toBe(true);
    const empty = `${host}:7950-7953`;
    const failures = [{ address: empty, error: `${empty} cannot be reached (connection refused)` }];
    expect(await node.join([empty])).toEqual({ contacted: 0, failures });
  });

  test("a full range is refused, also in a raw pool", async () => {
    const options = { bind: `${host}:7946-7947`, seeds: () => [host] };
    await using _first = await createMemberlist(options);
    await using second = await createMemberlist(options);
    expect(second.members()).toHaveLength(2);
    await expect(createNode(options)).rejects.toMatchObject({
      code: "ADDRESS_IN_USE",
      message: `bind: all ports of ${options.bind} are in use; widen the range`,
    });
  });
});

test.each<[NodeOptions, string]>([
  [{ bind: `${host}:7950-7946` }, `at most 256 ports from 1 to 65535, such as 7946-7961, received "${host}:7950-7946"`],
  [{ bind: `${host}:0-5` }, `such as 7946-7961, received "${host}:0-5"`],
  [{ bind, seeds: [`${host}:1000-1256`] }, `such as 7946-7961, received "${host}:1000-1256"`],
  [{ bind, seeds: [5 as never] }, "seeds[0] must be a string of the form host[:port], received 5"],
  [{ bind, advertise: `${host}:7946` }, "must not include a port when bind has a port range"],
])("%j is refused", async (options, text) => {
  await expect(createNode(options)).rejects.toMatchObject({
    code: "BAD_OPTION",
    message: expect.stringContaining(text),
  });
});

test("a device takes no range of gateways", async () => {
  await expect(createDevice({ seeds: [bind] })).rejects.toThrow("gateway addresses without port ranges");
});

test("names and IPv6 addresses have ranges, too", () => {
  expect(parseTarget("[::1]:10-12")).toMatchObject({ address: "::1", port: 10, lastPort: 12 });
  expect(parseTarget("web-1:10-12")).toMatchObject({ host: "web-1", port: 10, lastPort: 12 });
});
