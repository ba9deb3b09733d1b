/** The order in which watchers get the shared keys of one message. */
import { expect, test } from "vitest";
import { keyPool } from "./key-pool.ts";

test("peers see a row of writes and deletions in the writer's order", async () => {
  const { pool, writer } = await keyPool(5);
  const logs = pool.nodes.map((node) => {
    const log: string[] = [];
    node.on("shared-change", ({ key }) => log.push(key));
    return log;
  });
  for (let round = 0; round < 6; round++) {
    await writer.shared.set("port", round);
    await writer.shared.set("host", "x".repeat(10 * round));
    await (round % 2 === 0 ? writer.shared.set("lock", true) : writer.shared.delete("lock"));
    await writer.shared.set("version", round);
    await pool.advance(1700);
    for (const log of logs) expect(log.splice(0)).toEqual(["port", "host", "lock", "version"]);
  }
});
