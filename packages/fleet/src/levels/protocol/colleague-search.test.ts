import type { Endpoint } from "@hearsay/core";
import { expect, test } from "vitest";
import { ColleagueSearch } from "./colleague-search.ts";
import type { LevelsHost } from "./types.ts";

test("a bridge does not join another federation that has its port on a colleague's host", () => {
  const hosts: Record<string, string> = { b: "10.0.0.2", c: "10.0.0.3" };
  const listeners: Record<string, string> = { "10.0.0.2": "b.eu", "10.0.0.3": "x.staging" };
  const joined: Endpoint[] = [];
  const host = {
    lower: {
      name: "a",
      scope: { peers: { living: () => Object.keys(hosts) } },
      serf: { member: (name: string) => ({ endpoint: { address: hosts[name], port: 7946 } }) },
    },
    upper: {
      serf: { member: () => undefined },
      swim: {
        aliveCount: 1,
        endpoint: { address: "10.0.0.1", port: 8302 },
        local: () => ({}),
        pingFrom(path: { onAck(): void }, to: Endpoint, name: string) {
          if (name === "" || name === listeners[to.address]) path.onAck();
        },
      },
      join: (to: Endpoint) => joined.push(to),
    },
    run: (_: unknown, command: (now: number) => void) => command(0),
  } as unknown as LevelsHost;
  const search = new ColleagueSearch({ zone: "eu", bridges: 3, host });
  search.startAt(0);
  while (search.nextDeadline() < 5000) search.handleTimeout(search.nextDeadline());
  expect(joined).toEqual([{ address: "10.0.0.2", port: 8302 }]);

  // An answer counts for one search, because another federation can take over the port.
  listeners["10.0.0.2"] = "y.staging";
  while (search.nextDeadline() < 25_000) search.handleTimeout(search.nextDeadline());
  expect(joined).toHaveLength(1);
});
