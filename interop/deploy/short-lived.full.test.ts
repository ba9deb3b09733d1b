/** The stand-in for a container engine, with commands that end before a poll can see their process. */

import { describe, expect, test } from "vitest";
import { supervised } from "../children.ts";
import { Pool, waitFor } from "../harness.ts";
import { Network } from "../network.ts";
import { Container, canRunImage } from "./container.ts";

describe.skipIf(!canRunImage)("a container that ends at once", () => {
  test.each([0, 1])("reports its output and the exit code %i, and refuses signals and commands", async (code) => {
    await using network = new Network(1);
    await using pool = new Pool("short");
    using container = new Container(network.hosts[0]!, "short");
    // The first poll can still see the process, so one start proves little.
    for (let run = 1; run <= 5; run++) {
      expect(await container.runToEnd(pool, ["sh", "-c", `echo done; exit ${code}`], {})).toBe(code);
      expect(container.output).toBe("done\n".repeat(run));
    }
    expect(() => container.stop("SIGCONT")).toThrow("the container is not running");
    await expect(container.exec(["true"])).rejects.toThrow("the container is not running");
  });

  test("fails a test that expects it to run, with its output", async () => {
    await using network = new Network(1);
    await using pool = new Pool("crash");
    using container = new Container(network.hosts[0]!, "crash");
    const result = supervised(async () => {
      await container.start(pool, ["sh", "-c", "echo crashed; exit 1"], {});
      await waitFor(() => false);
    });
    await expect(result).rejects.toThrow(/ended unexpectedly with 1.*\ncrashed\n/s);
  });
});
