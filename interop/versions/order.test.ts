/** Members of the last release get no writes ahead of messages, which they would not understand. The others keep the order meanwhile. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { withLastRelease } from "./old-members.ts";

test("a member gets writes ahead from its upgrade on, and none after a rollback", async () => {
  let isOld = true;
  await withLastRelease(
    (name) => name === "worker" && isOld,
    async () => {
      await using pool = await createTestPool({ nodes: [{ name: "web" }, { name: "worker" }] });
      const web = pool.nodes[0]!;
      let version = 0;
      const freshReads = async () => {
        const worker = pool.nodes[1]!;
        worker.handle("read", () => worker.shared.get("version") ?? null);
        await pool.advance("3s");
        let fresh = 0;
        for (let i = 0; i < 10; i++) {
          await web.shared.set("version", ++version);
          if ((await pool.until(web.request("worker", "read", null))) === version) fresh++;
        }
        await pool.until(() => worker.shared.get("version") === version);
        expect(Object.keys(worker.stats().drops).join()).not.toMatch(/malformed|unknown-type/);
        return fresh;
      };
      await freshReads();
      isOld = false;
      await pool.restart(1);
      expect(await freshReads()).toBe(10);
      isOld = true;
      await pool.restart(1);
      await freshReads();
    },
  );
});
