/** The demo's agents, with a program in place of `hearsay` that prints its arguments and events. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { DemoPool } from "./pool.ts";

// An agent without a key would refuse to start with this value.
vi.hoisted(() => vi.stubEnv("NODE_ENV", "production"));
afterAll(() => vi.unstubAllEnvs());

test("starts agents that know each other, reads their events, and kills them", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-demo-"));
  const program = join(folder, "hearsay.mjs");
  const events = [
    { event: "member-suspect", member: "bob" },
    { event: "member-join", member: "alice" },
    { event: "dropped", member: "bob" },
  ];
  const lines = [...events.map((event) => JSON.stringify(event)), "no JSON"];
  writeFileSync(
    program,
    `import { writeFileSync } from "node:fs";
    writeFileSync("${folder}/" + process.argv[3].slice(6), process.argv.slice(2).join("\\n"));
    console.log(${JSON.stringify(lines.join("\n"))});
    console.log("NODE_ENV is " + process.env.NODE_ENV);
    setInterval(() => {}, 1e6);`,
  );
  const pool = new DemoPool(["alice", "bob"], program);
  const [alice, bob] = pool.agents as [(typeof pool.agents)[0], (typeof pool.agents)[0]];
  for (const [i, agent] of pool.agents.entries()) Object.assign(agent, { gossipPort: 1000 + i, rpcPort: 2000 + i });
  const seen: string[] = [];
  pool.onEvent(({ viewer, member, type }) => seen.push(`${viewer}: ${member} ${type}`));
  try {
    pool.launch(alice);
    alice.members = new Map([["bob", "alive"]]);
    await expect.poll(() => alice.tail).toContain("no JSON");
    await expect.poll(() => alice.tail).toContain("NODE_ENV is undefined");
    // An agent's events about itself are left out.
    expect(seen).toEqual(["alice: bob member-suspect"]);
    expect([alice.statusOf("bob"), alice.statusOf("carol"), alice.running]).toEqual(["suspect", "none", true]);
    expect(readFileSync(join(folder, "alice"), "utf8").split("\n")).toEqual([
      "agent",
      "-node=alice",
      "-bind=127.0.0.1:1000",
      "-rpc-addr=127.0.0.1:2000",
      "-tag=role=web",
      "-log-format=json",
      "-log-level=debug",
      "-retry-interval=1s",
      expect.stringMatching(/^-http-addr=127\.0\.0\.1:/),
      expect.stringMatching(/^-config-file=.*token\.json$/),
      "-retry-join=127.0.0.1:1001",
    ]);
    await pool.kill(alice);
    expect([alice.running, alice.statusOf("bob"), alice.child?.signalCode]).toEqual([false, "none", "SIGKILL"]);
    pool.launch(bob);
    await expect.poll(() => seen).toContain("bob: alice member-join");
    expect(readFileSync(join(folder, "bob"), "utf8")).not.toContain("-http");
  } finally {
    await pool.close();
    rmSync(folder, { recursive: true });
  }
  expect(bob.running).toBe(false);
});
