/** Options that only signed claims use are refused without the mode. */

import type { NodeOptions } from "hearsay/api";
import { createNode } from "hearsay/node";
import { expect, test } from "vitest";
import { ticketBytes } from "../protocol/ticket.ts";

const key = "A".repeat(43);
const run = async (options: NodeOptions) => (await createNode({ bind: "127.0.0.1:0", ...options })).close();

test.each<NodeOptions>([
  { listedMembersOnly: true },
  { memberKeys: { a: key } },
  { authorityKey: key },
  { admissionTicket: Buffer.alloc(ticketBytes).toString("base64url") },
  { revokedKeys: [key] },
  { unsignedMembers: ["serf"] },
  { identityFile: "identity.json" },
])("%j", async (options) => {
  const [option] = Object.keys(options);
  const refusal = { code: "BAD_OPTION", option, message: expect.stringContaining(`${option} requires signedClaims`) };
  await expect(run(options)).rejects.toMatchObject(refusal);
  await expect(run({ ...options, signedClaims: "off" })).rejects.toMatchObject(refusal);
});

test("default values are accepted", async () => {
  const defaults = { listedMembersOnly: false, memberKeys: {}, revokedKeys: [] };
  await expect(run({ signedClaims: "off", ...defaults })).resolves.toBeUndefined();
});
