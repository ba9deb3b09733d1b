import { expect, test } from "vitest";
import { advertisedAddress, type InterfaceAddress, isPrivate, sourceAddress } from "./advertise.ts";

const lo: InterfaceAddress = { interfaceName: "lo", address: "127.0.0.1", family: 4, internal: true };
const docker: InterfaceAddress = { interfaceName: "docker0", address: "172.17.0.1", family: 4, internal: false };
const lan: InterfaceAddress = { interfaceName: "eth0", address: "10.1.2.3", family: 4, internal: false };
const wide: InterfaceAddress = { interfaceName: "eth1", address: "203.0.113.9", family: 4, internal: false };
const link: InterfaceAddress = { interfaceName: "eth0", address: "fe80::1", family: 6, internal: false };
const six: InterfaceAddress = { interfaceName: "eth0", address: "2001:db8::1", family: 6, internal: false };
const egress: InterfaceAddress = { interfaceName: "v4if0", address: "169.254.3.7", family: 4, internal: false };

test.each([
  ["10.9.9.9", [lan], "none", "10.9.9.9"],
  ["::1", [lan], "none", "::1"],
  ["0.0.0.0", [lo, docker, lan], "eth0", "10.1.2.3"],
  ["0.0.0.0", [lo, docker, lan], "none", "172.17.0.1"],
  ["0.0.0.0", [lo, wide, lan], "eth1", "10.1.2.3"],
  ["0.0.0.0", [lo, wide], "none", "203.0.113.9"],
  ["0.0.0.0", [lo, link, six], "none", "127.0.0.1"],
  ["::", [lo, link, six], "none", "2001:db8::1"],
  ["::", [lo, six, lan], "none", "10.1.2.3"],
  ["::", [lo, egress, link, six], "v4if0", "2001:db8::1"],
  ["::", [lo, { ...link, address: "FEB0::1" }, six], "none", "2001:db8::1"],
  ["0.0.0.0", [lo, egress, wide], "v4if0", "203.0.113.9"],
  ["0.0.0.0", [lo, egress, six], "none", "169.254.3.7"],
  ["::", [lo, link, egress], "none", "169.254.3.7"],
  ["::", [lo, link], "none", "127.0.0.1"],
  ["0.0.0.0", [], "none", "127.0.0.1"],
] as const)("bound to %s with %j, default route by %s: %s", (bound, addresses, route, expected) => {
  expect(advertisedAddress(bound, addresses, route)).toBe(expected);
});

test("the route to an address gives the host's source address", async () => {
  expect(await sourceAddress("127.0.0.1")).toBe("127.0.0.1");
});

test("no socket stays open after looking for the source address", async () => {
  const open = () => process.getActiveResourcesInfo().filter((name) => name === "UDPWrap").length;
  const before = open();
  await Promise.all(Array.from({ length: 10 }, () => sourceAddress("127.0.0.1")));
  await expect.poll(open).toBeLessThanOrEqual(before);
});

test("private space", () => {
  for (const address of ["10.0.0.1", "172.16.0.1", "172.31.255.255", "192.168.0.1", "100.64.0.1"]) {
    expect(isPrivate(address), address).toBe(true);
  }
  for (const address of ["11.0.0.1", "172.32.0.1", "192.169.0.1", "100.128.0.1", "8.8.8.8"]) {
    expect(isPrivate(address), address).toBe(false);
  }
});
