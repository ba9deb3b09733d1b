/** Members of the last release and of this version confirm each other's writes. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { beforeAll, expect, test } from "vitest";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import { Pool, runCli } from "../harness.ts";
import { withLastRelease } from "./old-members.ts";

beforeAll(() => released(), buildTimeoutMs);

test.each([
  ["new", "old"],
  ["old", "new"],
])("wait and a hand-over of the %s version end when the %s one has the writes", (from, to) =>
  withLastRelease(
    (name) => name === "old",
    async () => {
      await using pool = await createTestPool({ nodes: [{ name: from }, { name: to }] });
      const [writer, reader] = pool.nodes as [HearsayNode, HearsayNode];
      for (const one of pool.nodes) one.ring().onRelease(() => one.shared.set(`saved by ${one.name}`, true));
      await pool.advance("5s");
      const whenDone = <T>(call: Promise<unknown>, read: () => T) => pool.until(call.then(read), "500ms");
      expect(await whenDone(writer.shared.set("k", 1, { wait: true }), () => reader.shared.get("k"))).toBe(1);
      expect(await whenDone(writer.counter("n").add(2, { wait: true }), () => reader.counter("n").value())).toBe(2n);
      await whenDone(writer.shared.delete(`saved by ${from}`, { wait: true }), () => {});
      expect(await whenDone(writer.ring().drain(), () => reader.shared.get(`saved by ${from}`))).toBe(true);
    },
  ),
);

test("the command changes a counter with -wait through an agent that has not been upgraded yet", async () => {
  await using pool = new Pool("wait");
  const agent = await pool.hearsay({ checkout: await released() });
  const counter = (...words: string[]) => runCli("hearsay", ["counter", ...words, `-rpc-addr=${agent.rpc}`, "hits"]);
  const outputs = [await counter("add", "-wait"), await counter("delete", "-wait"), await counter("get")];
  expect(outputs).toEqual(["1\n", "1\n", "0\n"]);
});
