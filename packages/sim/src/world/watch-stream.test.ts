import { describe, expect, it } from "vitest";
import { ScriptedMachine } from "../testing/scripted-machine.ts";
import type { SimNode } from "./sim-node.ts";
import { World } from "./world.ts";

type Node = SimNode<ScriptedMachine, string>;

/** Two nodes 10 ms apart: a watches b, and b agrees to it after 30 ms. */
function watching(options: { readonly hold?: boolean; readonly farewell?: string } = {}) {
  const world = new World<ScriptedMachine, string>({ seed: 1, network: { latency: { kind: "constant", ms: 10 } } });
  const add = (host: number): Node => {
    const node = world.add(new ScriptedMachine(world.fidelity.codec), { address: `10.0.0.${host}`, port: 7946 });
    node.machine.log.length = 0;
    node.machine.answer = undefined;
    node.machine.holdsStreams = options.hold ?? true;
    node.machine.farewell = options.farewell;
    return node;
  };
  const a = add(1);
  const b = add(2);
  const watch = () => world.act(a, (machine) => machine.dial(b.endpoint, "watch", { kind: "watch" }));
  return { world, a, b, watch, id: watch() };
}

describe("a watch stream", () => {
  it("stays open without a time limit", () => {
    const { world, a, b } = watching();
    world.run(86_400_000);
    expect(a.machine.log).toEqual(["20 connected"]);
    expect(b.machine.log).toEqual(["30 asked watch"]);
  });

  it("is closed by the host of a crashed process, which then refuses connections", () => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.crash(b);
    world.run(100);
    expect(a.machine.log).toEqual(["20 connected", "1010 over closed"]);
    watch();
    world.run(60_000);
    expect(a.machine.log.slice(2)).toEqual(["1120 over refused"]);
  });

  it("gives silence when the host is lost, and a new connection times out", () => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.crash(b, { host: true });
    watch();
    world.run(3_600_000);
    expect(a.machine.log).toEqual(["20 connected", "2000 over timeout"]);
  });

  it("is closed by keep-alive after a lost host has started again", () => {
    const { world, a, b } = watching();
    world.run(1000);
    world.crash(b, { host: true });
    world.run(29_000);
    world.restart(b, new ScriptedMachine(world.fidelity.codec));
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "31010 over closed"]);
  });

  it.each(["stall", "block"] as const)("survives a suspended process, which also accepts new ones (%s)", (how) => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world[how](b, 15_000);
    watch();
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "1020 connected"]);
    expect(b.machine.log).toEqual(["30 asked watch", "16000 asked watch"]);
  });

  it("is closed at once when a suspended process is killed, even before the process has read the request", () => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.stall(b, 15_000);
    watch();
    world.run(1000);
    world.crash(b);
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "1020 connected", "2010 over closed", "2010 over closed"]);
  });

  it("stays silent during a partition, and closes after it if the process has ended meanwhile", () => {
    const { world, a, b } = watching();
    world.run(1000);
    world.partition([a], [b]);
    world.run(60_000);
    world.crash(b);
    world.run(55_000);
    expect(a.machine.log).toEqual(["20 connected"]);
    world.heal();
    world.run(20_000);
    expect(a.machine.log).toEqual(["20 connected", "121010 over closed"]);
  });

  it("reports nothing after its opener has closed it", () => {
    const { world, a, b, id } = watching();
    world.run(1000);
    world.act(a, (machine) => machine.hangUp(id));
    world.crash(b);
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected"]);
  });

  it("reports nothing to the successor of its opener", () => {
    const { world, a, b } = watching();
    world.run(1000);
    const next = new ScriptedMachine(world.fidelity.codec);
    world.restart(a, next);
    world.crash(b);
    world.run(60_000);
    expect(next.log).toEqual(["1000 started"]);
  });

  it("is closed by a peer that does not hold it", () => {
    const { world, a } = watching({ hold: false });
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "40 over closed"]);
  });

  it("to each of many nodes reports only the one that crashed", () => {
    const { world, a, b } = watching();
    const c = world.add(new ScriptedMachine(world.fidelity.codec), { address: "10.0.0.3", port: 7946 });
    c.machine.answer = undefined;
    c.machine.holdsStreams = true;
    world.act(a, (machine) => machine.dial(c.endpoint, "watch", { kind: "watch" }));
    world.act(b, (machine) => machine.dial(c.endpoint, "watch", { kind: "watch" }));
    world.run(1000);
    world.crash(c);
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "20 connected", "1010 over closed"]);
    expect(b.machine.log.at(-1)).toBe("1010 over closed");
  });
});

describe("a firewall that resets TCP connections", () => {
  it("into a node closes its streams and refuses new ones, though the process lives", () => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.resetStreams(b, "into");
    watch();
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "1010 over closed", "1020 over refused"]);
    world.act(b, (machine) => machine.dial(a.endpoint, "question", { kind: "watch" }));
    world.act(a, (machine) => machine.say(b.endpoint, "packets pass"));
    world.run(1000);
    expect(b.machine.log).toEqual(["30 asked watch", "2010 heard packets pass", "2020 connected"]);
  });

  it("from a node answers it in the place of every address", () => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.resetStreams(a, "from");
    world.run(1000);
    world.crash(b, { host: true });
    watch();
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "1010 over closed", "2000 over refused"]);
  });

  it.each(["heal", "removal"])("lets connections pass after a %s", (how) => {
    const { world, a, b, watch } = watching();
    world.run(1000);
    world.resetStreams(b, "into");
    if (how === "heal") world.heal();
    else world.resetStreams(b, "into", false);
    watch();
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "1010 over closed", "1020 connected"]);
  });

  it("closes a connection that is being made", () => {
    const { world, a, b } = watching();
    world.run(15);
    world.resetStreams(b, "into");
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "30 over closed"]);
  });
});

it.each(["watched", "watching"])(
  "a %s node whose address changes loses the stream, which keep-alive notices",
  (who) => {
    const { world, a, b } = watching();
    world.run(1000);
    world.readdress(who === "watched" ? b : a, { address: "10.0.0.9", port: 7946 });
    world.run(5000);
    world.crash(b);
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "31000 over closed"]);
  },
);

describe("a planned stop", () => {
  it("reaches the watcher as a message that ends the stream; then the host refuses connections", () => {
    const { world, a, b, watch } = watching({ farewell: "bye" });
    world.run(1000);
    world.stop(b);
    world.run(1000);
    watch();
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "1010 told bye", "2020 over refused"]);
  });

  it("of a machine without a notice only closes the stream", () => {
    const { world, a, b } = watching();
    world.run(1000);
    world.stop(b);
    world.run(1000);
    expect(a.machine.log).toEqual(["20 connected", "1010 over closed"]);
  });

  it("of a suspended process happens when it runs again", () => {
    const { world, a, b } = watching({ farewell: "bye" });
    world.run(1000);
    world.stall(b, 5000);
    world.stop(b);
    world.run(60_000);
    expect(a.machine.log).toEqual(["20 connected", "6010 told bye"]);
    expect(b.alive).toBe(false);
  });
});
