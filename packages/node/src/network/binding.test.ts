/** Tests the addresses of a node that is bound by name, with a name server of its own, on loopback. */
import { createSocket } from "node:dgram";
import { expect, test } from "vitest";
import { loopback } from "../../../../tests/loopback.ts";
import { needsIpv6 } from "../../../../tests/needs.ts";
import type { PoolSettings } from "../api/settings.ts";
import { poolSettings } from "../options/options.ts";
import { errorText } from "../testing/plain-text.ts";
import { type Binding, openBinding } from "./binding.ts";
import { clientSockets, closeSockets, keepProcess, openSockets } from "./sockets.ts";

const names: Readonly<Record<string, readonly string[]>> = {
  "node-a": ["::1", loopback],
  "public-a": ["2001:db8::5", "10.0.0.5"],
  "public-b": ["2001:db8::5"],
  "linked-a": ["169.254.0.5", "fe80::5", "2001:db8::5"],
  "empty-a": [],
};
const resolver = {
  addresses: async (host: string) => {
    if (names[host]) return names[host];
    throw Object.assign(new Error("unknown"), { code: "ENOTFOUND" });
  },
  services: async () => [],
};

async function bound(options: object, isClient?: boolean): Promise<object> {
  const settings: PoolSettings = poolSettings({ name: "a", insecure: true, ...options }, []);
  let binding: Binding;
  try {
    binding = await openBinding(settings, resolver, undefined, isClient);
  } catch (error) {
    return { error: errorText(error) };
  }
  await binding.close();
  const { address, port, addr, bound: own } = binding;
  return { address, port: port === own.port ? "bound" : port, bytes: addr.length, on: own.address };
}

test("IPv4 is preferred if a name has addresses of both kinds", async () => {
  const local = { address: loopback, port: "bound", bytes: 4, on: loopback };
  expect(await bound({ bind: "node-a:0" })).toEqual(local);
  expect(await bound({ bind: `${loopback}:0`, advertise: "public-a" })).toEqual({ ...local, address: "10.0.0.5" });
  expect(await bound({ bind: `${loopback}:0`, advertise: "public-b:80" })).toEqual({
    address: "2001:db8::5",
    port: 80,
    bytes: 16,
    on: loopback,
  });
});

test(
  "of the addresses of a name, the node advertises one that is not link-local, in the family on which it listens",
  needsIpv6,
  async () => {
    expect(await bound({ bind: `${loopback}:0`, advertise: "linked-a" })).toMatchObject({ address: "2001:db8::5" });
    expect(await bound({ bind: "[::1]:0", advertise: "public-a" })).toMatchObject({ address: "2001:db8::5" });
  },
);

test("a name without an address is refused, with the option that has it", async () => {
  const problem = "must be an IP address or a resolvable host name";
  expect(await bound({ bind: "nowhere:0" })).toEqual({
    error: `BAD_OPTION bind | bind ${problem}, received "nowhere"`,
  });
  expect(await bound({ bind: `${loopback}:0`, advertise: "empty-a" })).toEqual({
    error: `BAD_OPTION advertise | advertise ${problem}, received "empty-a"`,
  });
  const aborted = openBinding(poolSettings({ bind: "nowhere:0" }, []), resolver, AbortSignal.abort());
  await expect(aborted).rejects.toMatchObject({ code: "ABORTED", message: "starting was aborted" });
});

test("a process that only dials others binds no port, and a wildcard address is announced as memberlist does", async () => {
  expect(await bound({ bind: "0.0.0.0:0" }, true)).toEqual({
    address: "0.0.0.0",
    port: "bound",
    bytes: 16,
    on: "0.0.0.0",
  });
  expect(await bound({ bind: `${loopback}:0` }, true)).toMatchObject({ address: loopback, bytes: 4 });
  const sockets = clientSockets();
  expect([sockets.port, sockets.tcp.listening]).toEqual([0, false]);
  await closeSockets(sockets);
});

test("the receive buffer is larger than the default of the system", async () => {
  const plain = createSocket("udp4");
  await new Promise<void>((resolve) => plain.bind(0, loopback, resolve));
  const usual = plain.getRecvBufferSize();
  plain.close();
  const sockets = await openSockets(loopback, 0);
  expect(sockets.udp.getRecvBufferSize()).toBeGreaterThan(usual);
  await closeSockets(sockets);
});

test("both sockets keep the process alive, or neither", () => {
  const calls: string[] = [];
  const socket = (name: string) => ({ ref: () => calls.push(`${name} ref`), unref: () => calls.push(`${name} unref`) });
  const sockets = { udp: socket("udp"), tcp: socket("tcp") } as never;
  keepProcess(sockets, false);
  keepProcess(sockets, true);
  expect(calls).toEqual(["udp unref", "tcp unref", "udp ref", "tcp ref"]);
});
