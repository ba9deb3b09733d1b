/** Tests that each method of a node knows its options, and what it does with an options argument that is no object. */
import { expect, onTestFinished, test, vi } from "vitest";
import type { HearsayNode } from "../api.ts";
import { createTestPool } from "./test-pool.ts";

type Call = (node: HearsayNode, options: never) => unknown;
const key = new Uint8Array(16);

/** The method, its options, a call, and whether the method ignores an argument that is no object, as the first release did. */
const methods: readonly (readonly [method: string, options: string, call: Call, isLenient?: true])[] = [
  ["alive", "self", (n, o) => n.alive({}, o)],
  ["watchAlive", "self signal", (n, o) => n.watchAlive({}, o)],
  ["events", "signal", (n, o) => n.events(o), true],
  ["join", "replay signal", (n, o) => n.join([], o), true],
  ["metrics", "serfNames", (n, o) => n.metrics(o)],
  ["ready", "signal", (n, o) => n.ready(o)],
  ["forceLeave", "prune signal", (n, o) => n.forceLeave("x", o), true],
  ["setTags", "signal", (n, o) => n.setTags({}, o), true],
  ["userEvent", "coalesce scope signal", (n, o) => n.userEvent("x", "", o), true],
  [
    "query",
    "filterNodes filterTags uncheckedPatterns acks relayFactor timeout timeoutMs endEarly scope signal",
    (n, o) => n.query("x", "", o).started,
  ],
  ["keys.install", "scope signal", (n, o) => n.keys.install(key, o), true],
  ["keys.list", "scope signal", (n, o) => n.keys.list(o), true],
  ["identity.show", "signal", (n, o) => n.identity.show(o)],
  ["identity.forget", "signal", (n, o) => n.identity.forget("x", o)],
  ["state.set", "ttl ttlMs signal", (n, o) => n.state.set("x", 1, o)],
  ["state.delete", "signal", (n, o) => n.state.delete("x", o)],
  ["state.watch", "initial signal", (n, o) => n.state.watch("", o)],
  ["shared.get", "scope", (n, o) => n.shared.get("x", o), true],
  ["shared.entries", "scope", (n, o) => n.shared.entries("", o), true],
  ["shared.scan", "scope", (n, o) => n.shared.scan("", "", o), true],
  ["shared.count", "scope", (n, o) => n.shared.count(o), true],
  ["shared.set", "ttl ttlMs scope signal", (n, o) => n.shared.set("x", 1, o)],
  ["shared.delete", "scope signal", (n, o) => n.shared.delete("x", o)],
  ["shared.watch", "initial scope signal", (n, o) => n.shared.watch("", o)],
  ["counter", "scope", (n, o) => n.counter("x", o), true],
  ["counters", "scope", (n, o) => n.counters(o), true],
  ["counter.add", "ttl ttlMs signal", (n, o) => n.counter("x").add(1, o)],
  ["counter.delete", "signal", (n, o) => n.counter("x").delete(o)],
  ["aggregate", "roundMs epochRounds least greatest scope signal", (n, o) => n.aggregate("x", () => 1, o)],
  ["readAggregate", "scope", (n, o) => n.readAggregate("x", o)],
  ["saveState", "signal", (n, o) => n.saveState(o)],
  ["publishFile", "name version scope signal", (n, o) => n.publishFile("", o)],
  ["fetchFile", "version pin signal", (n, o) => n.fetchFile("", o)],
  ["removeFile", "version everywhere signal", (n, o) => n.removeFile("", o)],
  ["channel", "scope", (n, o) => n.channel("x", o), true],
  ["channel.publish", "signal minReceivers", (n, o) => n.channel("x").publish(1, o)],
  ["channel.subscribe", "position self onMissed signal", (n, o) => n.channel("x").subscribe(o)],
  ["rollout", "version apply isHealthy checkTimeoutMs signal", (n, o) => n.rollout("x", o)],
  [
    "rollouts.start",
    "stages healthy forMs atLeast aggregate applyTimeoutMs requireFiles signal",
    (n, o) => n.rollouts.start("x", "1", o),
  ],
  ["rollouts.status", "signal", (n, o) => n.rollouts.status("x", o)],
  ["rollouts.stop", "signal", (n, o) => n.rollouts.stop("x", o)],
  ["devices", "signal", (n, o) => n.devices(o)],
  ["zones", "signal", (n, o) => n.zones(o)],
  ["leave", "signal timeoutMs", (n, o) => n.leave(o), true],
];

const usages: Record<string, string> = {
  "channel.publish": "; use node.channel(name).publish(value)",
  "channel.subscribe": "; use for await (const { value } of node.channel(name).subscribe())",
};

test.for(methods)("%s has %s", async ([method, known, call, isLenient]) => {
  await using pool = await createTestPool({ nodes: 1 });
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const errors: unknown[] = [];
  for (const options of [{ zzzzzzzzzz: 1 }, 5])
    (async () => call(pool.nodes[0]!, options as never))().catch((error: Error) => errors.push(error.message));
  await pool.advance("1s");
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    `${method}() ignores the unknown option zzzzzzzzzz; valid options: ${known.replaceAll(" ", ", ")}${usages[method] ?? ""}`,
  ]);
  expect(errors.some((text) => String(text).startsWith("options must be an object, received 5; "))).toBe(!isLenient);
});
