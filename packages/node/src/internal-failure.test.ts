/** A bug in the protocol machine: the node stops, and says so in its log, to its listeners and to all callers. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { Swim } from "@hearsay/core";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { createNode } from "hearsay/node";
import { afterEach, expect, test, vi } from "vitest";
import { closedAddress } from "../../../tests/loopback.ts";
import { createMemberlist } from "./memberlist.ts";
import { recordingLogger } from "./testing/recording-logger.ts";
import { sharedScheduler } from "./time/scheduler.ts";

afterEach(() => vi.restoreAllMocks());

const kinds = [
  ["a node", createNode, ExtendedSerf.prototype],
  ["a raw memberlist node", createMemberlist, Swim.prototype],
] as const;

test.each(kinds)(
  "%s that fails while it starts: the start rejects, and nothing remains open",
  async (_what, create, machine) => {
    // A seed that accepts the connection and never answers.
    const seed = createServer();
    await new Promise<void>((resolve) => seed.listen(0, "127.0.0.1", resolve));
    const seeds = [`127.0.0.1:${(seed.address() as AddressInfo).port}`];
    const connected = once(seed, "connection");
    const cause = new Error("a bug");
    const timers = sharedScheduler().size;
    const started = create({
      name: "a",
      bind: "127.0.0.1:0",
      // A timer of the machine has to be due before the attempt at the seed ends.
      config: { probeIntervalMs: 50, probeTimeoutMs: 20 },
      seeds,
      logger: recordingLogger().logger,
    });
    const outcome = expect(started).rejects.toMatchObject({ code: "INTERNAL", cause });
    const [socket] = await connected;
    vi.spyOn(machine, "handleTimeout").mockImplementation(() => {
      throw cause;
    });
    await outcome;
    expect(sharedScheduler().size).toBe(timers);
    (socket as Socket).destroy();
    seed.close();
  },
);

test.each(kinds)("%s", async (_what, create, machine) => {
  const { logger, lines } = recordingLogger();
  const node = await create({ name: "a", bind: "127.0.0.1:0", profile: "local", logger });
  const cause = new Error("a bug");
  const failed = once(node, "error");
  vi.spyOn(machine, "handleTimeout").mockImplementation(() => {
    throw cause;
  });
  const message = "the node stopped because of an internal error: a bug";
  expect((await failed)[0]).toMatchObject({ code: "INTERNAL", message, cause });
  expect(lines.filter(({ level }) => level === "error")).toEqual([
    { level: "error", fields: { err: cause }, message: expect.stringContaining(message) },
  ]);
  await expect(node.join([await closedAddress()])).rejects.toMatchObject({ code: "CLOSED" });
  await node.close();
});
