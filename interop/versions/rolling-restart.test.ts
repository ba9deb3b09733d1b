/** Three agents of the last release are upgraded, and then restarted in turn. This is the short form of `long/rolling-restart.ts`. */
import { expect, it } from "vitest";
import { released } from "../../scripts/released.mjs";
import { Pool, runCli } from "../harness.ts";
import { rollingRestart } from "./rolling-restart.ts";

it("an upgrade and a rolling restart that wait for /readyz lose no shared key and no count", async () => {
  await rollingRestart(2, await released());
});

it("the new command deletes a counter through an agent that has not been upgraded yet", async () => {
  await using pool = new Pool("reset");
  const agent = await pool.hearsay({ checkout: await released() });
  const counter = (verb: string) => runCli("hearsay", ["counter", verb, `-rpc-addr=${agent.rpc}`, "hits"]);
  expect([await counter("add"), await counter("delete"), await counter("get")]).toEqual(["1\n", "", "0\n"]);
});
