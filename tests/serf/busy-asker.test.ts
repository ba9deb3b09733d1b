/** Queries of a process that is busy past their deadline. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

test.each([50, 2000])("a query keeps the answers that wait in the socket for %i ms", async (pauseMs) => {
  await using pool = await createTestPool(3);
  const [asker, ...peers] = pool.nodes;
  const responders: (() => Promise<void>)[] = [];
  for (const peer of peers) peer.on("query", (query) => responders.push(() => query.respond("7")));
  const query = asker!.query("load", undefined, { timeout: 1500 });
  await pool.advance(1480);
  pool.pause(0, pauseMs);
  for (const respond of responders) await respond();
  await pool.advance(pauseMs + 100);
  const names: string[] = [];
  for await (const { from } of query) names.push(from);
  expect(names.sort()).toEqual(peers.map(({ name }) => name));
});
