import { Lateness } from "@hearsay/core";
import { expect, test } from "vitest";
import { LinkTable } from "./link-table.ts";

const peer = (port: number) => ({ address: "10.0.0.1", port });

test("the table forgets the least recently used of over 1,024 peers", () => {
  const links = new LinkTable(new Lateness());
  const [first, second] = [links.to(peer(1)), links.to(peer(2))];
  for (let port = 3; port <= 1025; port++) links.to(peer(port));
  expect([links.to(peer(2)) === second, links.to(peer(1)) === first]).toEqual([true, false]);
});

test("the node's link is slow only if most of the five latest peers answer late", () => {
  const links = new LinkTable(new Lateness());
  const answers = [1, 400, 1, 400, 400, 1, 1, 1].map((ms, port) => {
    links.onProbe(peer(port), ms, 1, 0);
    return links.isOwnSlow;
  });
  expect(answers).toEqual([false, false, false, false, true, true, false, false]);
});

test("a route that has become longer is no queue for long", () => {
  const links = new LinkTable(new Lateness());
  const link = links.to(peer(1));
  for (let now = 0; now < 5000; now += 1000) links.onProbe(peer(1), 80, 80, now);
  for (let now = 5000; now < 30_000; now += 1000) links.onProbe(peer(1), 320, 80, now);
  expect([link.roundTripMs, links.queueMs]).toEqual([320, 0]);
});
