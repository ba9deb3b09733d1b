/** Warm starts: a machine that begins with members that it knows. */
import { createCodec } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { MemberMap } from "./context/member-store.ts";
import { lanConfig, type SwimConfig } from "./model/config.ts";
import type { Member } from "./model/member.ts";
import { MemberState } from "./model/messages.ts";
import { Swim } from "./swim.ts";
import { emptyBytes } from "./util/bytes.ts";
import { Rng } from "./util/rng.ts";

function known(count: number, since = 0): MemberMap {
  const members = Array.from({ length: count }, (_, i): Member => {
    const endpoint = { address: `10.0.0.${i}`, port: 7946 };
    const versions = { meta: emptyBytes, vsn: Uint8Array.of(1, 5, 2, 0, 0, 0) };
    const { alive: state } = MemberState;
    return {
      name: `n${i}`,
      addr: Uint8Array.of(10, 0, 0, i),
      port: 7946,
      endpoint,
      ...versions,
      incarnation: 1,
      state,
      since,
    };
  });
  return new MemberMap(members);
}

describe("a machine that starts with a known member list", () => {
  function machine(name: string, config: Partial<SwimConfig> = {}): Swim {
    return new Swim({
      name,
      addr: Uint8Array.of(10, 0, 0, 1),
      port: 7946,
      config: { ...lanConfig, ...config },
      codec: createCodec(),
      rng: new Rng(3),
    });
  }

  it("has all members alive, and causes no packets and no events", () => {
    const swim = machine("n1");
    swim.start(1000, known(50, 1000));
    expect([swim.aliveCount, swim.memberCount]).toEqual([50, 50]);
    expect(swim.members().every(({ state, since }) => state === "alive" && since === 1000)).toBe(true);
    expect(swim.pollEvent()).toBeUndefined();
    expect(swim.pollStream()).toBeUndefined();
    const out = { buffer: new Uint8Array(swim.codec.maxPacketBytes), length: 0, to: { address: "", port: 0 } };
    expect(swim.pollTransmit(out)).toBe(false);
    expect(swim.queueLength("member")).toBe(0);
    expect(swim.nextDeadline()).toBeLessThan(1000 + 2 * lanConfig.probeIntervalMs);
  });

  it("continues at its incarnation in the list, and refutes with a higher one", () => {
    const members = known(3);
    members.set({ ...members.get("n1")!, incarnation: 6 });
    const swim = machine("n1");
    swim.start(0, members);
    expect(swim.local().incarnation).toBe(6);
    const accusation = swim.codec.encode({ type: 3, incarnation: 6, node: "n1", from: "n2" });
    swim.handlePacket({ address: "10.0.0.2", port: 7946 }, accusation, 10);
    expect(swim.local()).toMatchObject({ incarnation: 7, state: "alive" });
  });

  it("probes each other member once per round", () => {
    const swim = machine("n1", { pushPullIntervalMs: 0, streamPings: false, indirectChecks: 0 });
    swim.start(0, known(12));
    const probed: string[] = [];
    const out = { buffer: new Uint8Array(swim.codec.maxPacketBytes), length: 0, to: { address: "", port: 0 } };
    while (probed.length < 11) {
      const now = swim.nextDeadline();
      swim.handleTimeout(now);
      while (swim.pollTransmit(out)) {
        const { address } = out.to;
        swim.codec.openPacket(out.buffer.slice(0, out.length), {
          onPing: ({ seqNo, node }) => {
            probed.push(node);
            const reply = swim.codec.encode({ type: 2, seqNo, payload: null });
            swim.handlePacket({ address, port: 7946 }, reply, now);
          },
          onIndirectPing: fail,
          onAck: fail,
          onNack: fail,
          onSuspect: fail,
          onDead: fail,
          onAlive: fail,
          onUser: fail,
          onDrop: fail,
        });
      }
    }
    expect(probed.sort()).toEqual(
      Array.from({ length: 12 }, (_, i) => `n${i}`)
        .filter((name) => name !== "n1")
        .sort(),
    );
  });

  it("must be in the list itself, and can be started only once", () => {
    expect(() => machine("somebody").start(0, known(3))).toThrow(/must include this node \(somebody\)/);
    const swim = machine("n1");
    swim.start(0, known(3));
    expect(() => swim.start(0, known(3))).toThrow(/already started/);
  });
});

function fail(): never {
  throw new Error("only pings were to be sent");
}
