import { expect, test } from "vitest";
import { parseTarget, splitHostPort } from "./target.ts";

test.each([
  ["10.0.0.1", { kind: "address", address: "10.0.0.1", port: undefined }],
  ["10.0.0.1:7946", { kind: "address", address: "10.0.0.1", port: 7946 }],
  ["web-1/10.0.0.1:7946", { kind: "address", address: "10.0.0.1", port: 7946 }],
  ["[::1]:7946", { kind: "address", address: "::1", port: 7946 }],
  ["[::1]", { kind: "address", address: "::1", port: undefined }],
  ["2001:db8::7", { kind: "address", address: "2001:db8::7", port: undefined }],
  ["::ffff:10.0.0.1", { kind: "address", address: "10.0.0.1", port: undefined }],
  ["web.example", { kind: "host", host: "web.example", port: undefined }],
  ["web:1", { kind: "host", host: "web", port: 1 }],
  [
    "my_service.default.svc.cluster.local:7946",
    { kind: "host", host: "my_service.default.svc.cluster.local", port: 7946 },
  ],
  ["srv:_gossip._udp.example", { kind: "srv", service: "_gossip._udp.example" }],
  ["srv:plain.example", { kind: "srv", service: "plain.example" }],
  ["_gossip._udp.example", { kind: "srv", service: "_gossip._udp.example" }],
])("%s", (text, expected) => {
  expect(parseTarget(text)).toEqual({ ...expected, text });
});

test.each([
  ["", "must include a host"],
  [":7946", "must include a host"],
  ["10.0.0.1:0", "a port from 1 to 65535"],
  ["10.0.0.1:http", "a port from 0 to 65535"],
  ["10.0.0.1:70000", "a port from 0 to 65535"],
  ["10.0.0.256", "must be a valid IP address"],
  ["10.0.0", "must be a valid IP address"],
  ["[::1", "must have a closing bracket"],
  ["[::1]7946", "must have the form [address]:port"],
  ["[10.0.0.1]:7", "brackets only around an IPv6 address"],
  ["fe80::1%eth0", "zone"],
  ["1:2:3", "must be a valid IP address"],
  ["web server", "must be an IP address or a host name"],
  ["-web", "an IP address or a host name"],
  ["srv:_a._b.example:80", "must not include a port"],
  ["srv:", "must be an SRV name"],
])("%j is refused: %s", (text, problem) => {
  expect(parseTarget(text)).toMatchObject({ problem: expect.stringContaining(problem) });
});

test("what can be bound", () => {
  expect(splitHostPort(":7946")).toEqual({ host: "", port: 7946 });
  expect(splitHostPort("0.0.0.0")).toEqual({ host: "0.0.0.0", port: undefined });
  expect(splitHostPort("[::]:0")).toEqual({ host: "::", port: 0 });
});
