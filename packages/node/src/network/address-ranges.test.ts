import { expect, test } from "vitest";
import { allowedBy, checkRanges } from "./address-ranges.ts";

test.each([
  { ranges: ["10.0.0.0/8"], inside: ["10.0.0.0", "10.255.255.255", "::ffff:10.1.2.3"], outside: ["11.0.0.0", "::1"] },
  { ranges: ["10.1.2.3/8"], inside: ["10.9.9.9"], outside: ["9.1.2.3"] },
  { ranges: ["192.168.4.0/22"], inside: ["192.168.7.255"], outside: ["192.168.8.0", "192.168.3.255"] },
  { ranges: ["10.0.0.5/32", " 10.0.0.7/32 "], inside: ["10.0.0.5", "10.0.0.7"], outside: ["10.0.0.6"] },
  { ranges: ["0.0.0.0/0"], inside: ["1.2.3.4", "::ffff:1.2.3.4"], outside: ["fd00::1"] },
  { ranges: ["fd00::/8"], inside: ["fd12::1"], outside: ["fe00::1", "253.0.0.0"] },
  { ranges: ["fe80::/10"], inside: ["fe80::1%eth0", "febf::1"], outside: ["fec0::1"] },
  { ranges: ["::ffff:10.0.0.0/104"], inside: ["10.1.1.1"], outside: ["11.1.1.1"] },
  { ranges: ["::/0"], inside: ["fd00::1", "10.0.0.1"], outside: ["", "host.example"] },
])("$ranges contains $inside, not $outside", ({ ranges, inside, outside }) => {
  const isAllowed = allowedBy(checkRanges("cidrsAllowed", ranges))!;
  expect(inside.filter((address) => !isAllowed(address))).toEqual([]);
  expect(outside.filter(isAllowed)).toEqual([]);
});

test("without ranges, all addresses are allowed", () => {
  expect(allowedBy(checkRanges("cidrsAllowed", []))).toBeUndefined();
});

test.each([
  ["10.0.0.0/8", 'cidrsAllowed must be an array of CIDR ranges such as 10.0.0.0/8, received "10.0.0.0/8"'],
  [["10.0.0.5"], 'cidrsAllowed[0] must include a prefix length, as in 10.0.0.5/32, received "10.0.0.5"'],
  [["fd00::1"], 'cidrsAllowed[0] must include a prefix length, as in fd00::1/128, received "fd00::1"'],
  ...["10.0.0.0/33", "10.0.0/8", "fd00::/129", "/8", "10.0.0.0/", "10.0.0.0/08", "fe80::%eth0/64", ""].map((range) => [
    ["::/0", range],
    `cidrsAllowed[1] must be a CIDR range such as 10.0.0.0/8 or fd00::/8, received ${JSON.stringify(range)}`,
  ]),
])("%j is refused", (ranges, message) => {
  expect(() => checkRanges("cidrsAllowed", ranges)).toThrow(message as string);
});
