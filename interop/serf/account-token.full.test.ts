/** Serf's command and handlers with an agent that has Hearsay's defaults, and Hearsay's command with Serf's token. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { hasSerf, Pool, program, runCli, serfMembers, waitFor } from "../harness.ts";

describe.skipIf(!hasSerf)("the account's token", () => {
  test("the serf command needs it, and a handler that runs serf has it", async () => {
    await using pool = new Pool("token");
    const encrypt = Buffer.alloc(32, 1).toString("base64");
    const peer = await pool.serf({ encrypt });
    const place = pool.place("hearsay");
    const at = `-rpc-addr=${place.address}:7373`;
    const flags = [`-event-handler=user=${program("serf")} tags ${at} -set handled=yes`];
    await pool.hearsay({ ...place, encrypt, insecure: false, join: peer, flags });

    await expect(runCli("serf", ["members", at])).rejects.toThrow("Authentication required");
    const token = (await runCli("hearsay", ["token", "rpc"])).trim();
    await runCli("serf", ["event", at, `-rpc-auth=${token}`, "-coalesce=false", "deploy"]);
    await waitFor(async () => (await serfMembers(peer)).some(({ tags }) => tags.handled === "yes"));
  });

  test("does not replace the token of a Serf agent", async () => {
    await using pool = new Pool("token");
    const folder = mkdtempSync(join(tmpdir(), "hearsay-token-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    writeFileSync(join(folder, "serf.json"), JSON.stringify({ rpc_auth: "sesame" }));
    const { name, address } = pool.place("serf");
    const at = `-rpc-addr=${address}:7373`;
    pool.run([...program("serf"), "agent", `-node=${name}`, `-bind=${address}`, at, `-config-dir=${folder}`]);
    const members = (...flags: string[]) => runCli("hearsay", ["members", at, ...flags]).catch(String);
    await waitFor(async () => (await members("-rpc-auth=sesame")).startsWith(name));
    expect(await members()).toMatch(/Authentication required; .*HEARSAY_RPC_AUTH/);
  });
});
