/** Shows other programs every message that names a process: alive messages, list entries, leave intents and leaves. */
import { createNode, type NodeOptions } from "hearsay";
import { expect } from "vitest";
import { type Pool, waitFor } from "./harness.ts";

/** Every version causes these lines: a connection to an ended process, and a packet that overtakes the news of its sender's join. */
const races = /connection (refused|reset)|ECONN|EOF|extension-stranger/i;

/** Log lines about refused input, or about a refutation. */
export function complaintsIn(log: string): string[] {
  const isComplaint = (line: string) => /\[(WARN|ERR)|refut|dropped/i.test(line) && !races.test(line);
  return log.split("\n").filter(isComplaint);
}

/**
 * A member joins, changes its tags and leaves. Then a second process of its name does the same.
 * @param allSee whether the other programs list the member with this status, and with this value of the tag `step`
 */
export async function liveTwice(
  pool: Pool,
  seeds: readonly string[],
  allSee: (name: string, status: string, step: string) => boolean | Promise<boolean>,
): Promise<void> {
  const { name, address } = pool.place("named");
  for (const life of ["first", "second"]) {
    const options: NodeOptions = {
      name,
      bind: `${address}:7946`,
      seeds,
      insecure: true,
      profile: "wan",
      tags: { step: life },
    };
    await using node = await createNode(options);
    await waitFor(() => allSee(name, "alive", life));
    await node.setTags({ step: `changed-${life}` });
    await waitFor(() => allSee(name, "alive", `changed-${life}`));
    // The replies have this node's claim without its id.
    const { incarnation } = node.local();
    await node.join(seeds);
    expect(node.local().incarnation).toBe(incarnation);
    await node.leave();
    await waitFor(() => allSee(name, "left", `changed-${life}`));
  }
}
