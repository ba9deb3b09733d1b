/** Bursts of user events over real sockets, the same for both kinds of node. */

import { on } from "node:events";
import { afterEach, describe, expect, test } from "vitest";
import { until } from "./testing/fake-machine.ts";
import { at, eventsAt, Nodes, outcome, variants } from "./testing/variants.ts";

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("every event of a burst arrives once; an aborted call that still waits sends nothing", async () => {
    const all = await nodes.pool(["a", "b", "c"]);
    const seen = all.map(eventsAt);
    // More than the queue holds, so that the last calls wait.
    const payload = "x".repeat(400);
    const sent = Array.from({ length: 250 }, (_, i) => outcome(() => all[0].userEvent(`e${i}`, payload)));
    const signal = AbortSignal.timeout(1);
    const aborted = await outcome(() => all[0].userEvent("aborted", "", { signal }));
    expect(new Set(await Promise.all(sent)).size).toBe(1);
    await all[1].userEvent("last");
    const expected = aborted === "ABORTED" ? 251 : 252;
    await until(() => seen.every((one) => one.length >= expected), "events");
    for (const one of seen) {
      expect(new Set(one).size).toBe(one.length);
      expect(one.length).toBe(expected);
    }
  });

  here("a node whose name is taken learns that no member knows it at its address", async () => {
    const [a] = await nodes.pool(["a", "b"]);
    const again = await nodes.start("b", { seeds: [at(a)] });
    // On a busy machine, the members may answer only the next vote.
    for await (const [vote] of on(again, "name-vote")) {
      if (vote.responses + vote.matching === 0) continue;
      expect(vote).toEqual({ responses: vote.responses + vote.matching, matching: 0, keep: false });
      break;
    }
  });
});
