import { expect, it } from "vitest";
import { addressBytes, mappedBytes, sameAddress } from "./endpoint.ts";

const bytes = (text: string) => (text === "" ? new Uint8Array(0) : addressBytes(text)!);

it.each([
  ["10.0.0.1", "10.0.0.1", true],
  ["10.0.0.1", "10.0.0.2", false],
  ["10.0.0.1", "::ffff:10.0.0.1", true],
  ["10.0.0.1", "::ffff:10.0.0.2", false],
  // The same last bytes, but not the IPv4 address.
  ["10.0.0.1", "::10.0.0.1", false],
  ["10.0.0.1", "1::ffff:10.0.0.1", false],
  ["fe80::1", "fe80::1", true],
  ["fe80::1", "fe80::2", false],
  ["", "10.0.0.1", false],
  ["", "", true],
])("%s and %s are one address: %s", (a, b, expected) => {
  expect([sameAddress(bytes(a), bytes(b)), sameAddress(bytes(b), bytes(a))]).toEqual([expected, expected]);
});

it("an IPv4 address has a form of 16 bytes, an IPv6 address only one form", () => {
  expect(mappedBytes(bytes("10.0.0.1"))).toEqual(bytes("::ffff:10.0.0.1"));
  expect(mappedBytes(bytes("fe80::1"))).toEqual(bytes("fe80::1"));
});

it.each(["::1.2.3", "::ffff:1.2.3.256", "1.2.3.4::", "::1.2.3.4:5"])("%s is no address", (text) =>
  expect(addressBytes(text)).toBeUndefined(),
);
