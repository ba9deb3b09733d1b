/** A false message about a member, sent to nodes on loopback that the test has started itself. */

import { createSocket } from "node:dgram";
import { MessageType } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { afterEach, expect, test } from "vitest";
import { until } from "./testing/fake-machine.ts";
import { Nodes, variants } from "./testing/variants.ts";

const nodes = new Nodes(variants[0]!);
afterEach(() => nodes.close());

test.each([
  { signedClaims: "off", isBelieved: true },
  { signedClaims: "enforce", isBelieved: false },
] as const)("a dead message of another member is believed with $signedClaims: $isBelieved", async (given) => {
  const { signedClaims } = given;
  const [a, , c] = await nodes.pool(["a", "b", "c"], () => ({ signedClaims, insecure: true }));
  const failed: string[] = [];
  a.on("member-failed", ({ name }) => failed.push(name));
  const { incarnation } = a.member("c")!;
  const packet = createCodec({}).encode({ type: MessageType.dead, node: "c", incarnation, from: "b" });
  const socket = createSocket("udp4");
  try {
    await new Promise((sent) => socket.send(packet, a.port, a.address, sent));
    // The subject learns of the claim and refutes it, which the other members see.
    await until(() => a.member("c")!.incarnation > incarnation && a.member("c")!.status === "alive");
  } finally {
    socket.close();
  }
  expect(failed).toEqual(given.isBelieved ? ["c"] : []);
  expect(c.member("a")!.status).toBe("alive");
});
