// Tests a small service with nodes in memory: no port, no waiting. The test runner of Node.js is used here; others work too.
//
//     npm run build && node examples/testing.mjs
import assert from "node:assert/strict";
import test from "node:test";
import { createTestPool } from "hearsay/testing";

/** The service: knows the backends that can take requests, and whether it is cut off from all other members. */
class Backends {
  constructor(node) {
    this.names = node.alive({ role: "backend" }).map(({ name }) => name);
    this.isCutOff = false;
    for (const event of ["member-join", "member-update", "member-leave", "member-failed"]) {
      node.on(event, () => (this.names = node.alive({ role: "backend" }).map(({ name }) => name)));
    }
    node.on("isolated", () => (this.isCutOff = true));
    node.on("reconnected", () => (this.isCutOff = false));
  }
}

const backend = (name) => ({ name, tags: { role: "backend" } });

test("backends come and go", async () => {
  const pool = await createTestPool({ nodes: [{ name: "proxy" }, backend("a"), backend("b")] });
  const backends = new Backends(pool.nodes[0]);
  assert.deepEqual(backends.names, ["a", "b"]);

  pool.crash(1);
  await pool.advance("10s");
  assert.deepEqual(backends.names, ["b"]);

  await pool.restart(1);
  await pool.until(() => backends.names.includes("a"));
});

test("a partition ends", async () => {
  const pool = await createTestPool({ nodes: [{ name: "proxy" }, backend("a"), backend("b")] });
  const backends = new Backends(pool.nodes[0]);

  pool.partition([0], [1, 2]);
  await pool.advance("10s");
  assert.deepEqual([backends.names, backends.isCutOff], [[], true]);

  pool.heal();
  await pool.until(() => backends.names.length === 2);
  assert.equal(backends.isCutOff, false);
});
