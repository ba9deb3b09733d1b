/** A member of the last release confirms no writes. */
import { createTestPool } from "hearsay/testing";
import { beforeAll, expect, test } from "vitest";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import { Pool, runCli } from "../harness.ts";
import { withLastRelease } from "./old-members.ts";

beforeAll(() => released(), buildTimeoutMs);

test("it counts as unconfirmed for wait, and delays no hand-over", () =>
  withLastRelease(
    (name) => name === "old",
    async () => {
      await using pool = await createTestPool({ nodes: [{ name: "new" }, { name: "old" }] });
      const node = pool.nodes[0]!;
      for (const one of pool.nodes) one.ring().onRelease(() => one.shared.set(`saved by ${one.name}`, 1));
      await pool.advance("5s");
      await expect(pool.until(node.shared.set("k", 1, { wait: true }))).rejects.toThrow(
        '"old" (an older release) did not confirm it',
      );
      await pool.until(node.ring().drain(), "500ms");
    },
  ));

test("the command refuses -wait before it changes anything through its agent", async () => {
  await using pool = new Pool("wait");
  const agent = await pool.hearsay({ checkout: await released() });
  const counter = (...words: string[]) => runCli("hearsay", ["counter", ...words, `-rpc-addr=${agent.rpc}`, "hits"]);
  await expect(counter("add", "-wait")).rejects.toThrow("this agent does not support -wait");
  expect(await counter("get")).toBe("0\n");
});
