/**
 * Compares the state machine, step by step, with recorded behaviour of memberlist (vectors `state`). Deliberate differences are
 * listed below with their reasons.
 */
import { describe, expect, it } from "vitest";
import { Claims } from "../../packages/core/src/claims/claims.ts";
import { Shared } from "../../packages/core/src/context/shared.ts";
import { lanConfig, type PushPullNode, Rng, type SwimEvent } from "../../packages/core/src/index.ts";
import { localOrigin } from "../../packages/core/src/model/claim.ts";
import { Absence } from "../../packages/core/src/push-pull/absence.ts";
import { Merger } from "../../packages/core/src/push-pull/merge.ts";
import { AdaptiveTimeout } from "../../packages/core/src/suspicion/adaptive-timeout.ts";
import { Checks } from "../../packages/core/src/suspicion/checks.ts";
import { fromHex, memberlistVectors, toHex } from "../../packages/core/src/testing/vectors.ts";
import { createCodec } from "../../packages/wire/src/index.ts";

interface Bytes {
  readonly hex: string;
}
interface StateVector {
  readonly name: string;
  readonly description: string;
  readonly inputs: {
    readonly deadNodeReclaimMs: number;
    readonly probeIntervalMs: number;
    readonly suspicionMaxTimeoutMult: number;
    readonly suspicionMult: number;
  };
  readonly steps: readonly {
    readonly do: {
      readonly message?: "alive" | "suspect" | "dead" | "pushPullEntry";
      readonly fields?: Record<string, number | string | Bytes | null>;
      readonly op?: "leave" | "reset-probe-ring";
      readonly advanceMs?: number;
    };
    readonly after: {
      readonly broadcasts: readonly string[];
      readonly events: readonly string[];
      readonly health: number;
      readonly nodes: readonly {
        readonly name: string;
        readonly addr: string;
        readonly port: number;
        readonly meta: string;
        readonly incarnation: number;
        readonly state: number;
        readonly vsn: string;
        readonly suspicion?: Record<string, number>;
      }[];
    };
  }[];
}

/** For an alive message with incarnation 0 memberlist adds a dead member. Here the message is dropped. */
const stricter = new Set(["incarnation-zero"]);
/** memberlist 0.2.2 keeps left members forever. Later versions remove them, as this package does. */
const olderBehaviour = new Set(["ring-reset"]);

const bytes = (value: unknown): Uint8Array | null => (value === null ? null : fromHex((value as Bytes).hex));
const text = (value: unknown) => String(value ?? "");
const number = (value: unknown) => Number(value ?? 0);

class Harness {
  readonly shared: Shared;
  readonly claims: Claims;
  readonly merger: Merger;

  constructor(inputs: StateVector["inputs"]) {
    this.shared = new Shared(
      {
        name: "me",
        addr: Uint8Array.of(127, 0, 0, 1),
        port: 7946,
        delegateVersions: [2, 5, 4],
        config: {
          ...lanConfig,
          probeIntervalMs: inputs.probeIntervalMs,
          suspicionMult: inputs.suspicionMult,
          suspicionMaxTimeoutMult: inputs.suspicionMaxTimeoutMult,
          // In memberlist 0 means never.
          deadNodeReclaimMs: inputs.deadNodeReclaimMs === 0 ? Number.POSITIVE_INFINITY : inputs.deadNodeReclaimMs,
        },
        codec: createCodec({}),
        rng: new Rng(1),
      },
      { address: "127.0.0.1", port: 7946 },
    );
    const timeout = new AdaptiveTimeout(this.shared, () => {});
    const checks = new Checks(this.shared, timeout);
    this.claims = new Claims(this.shared, checks, timeout, {
      onNameConflict: () => this.conflicts.push("conflict:me"),
      onAddressClash: () => {},
      onJoined: () => {},
      onGone: () => {},
      onSuspicion: () => {},
      onUnknownAccused: () => {},
      onAlive: () => true,
      askToRefute: () => {},
      doubtsDeath: () => false,
      wasSilent: () => false,
      onDoubtedDeath: () => {},
    });
    this.merger = new Merger(this.shared, this.claims, new Absence(this.shared, checks, () => {}), {
      onOwnEntry: () => {},
      onAddressClash: () => {},
      onListedDead: () => {},
      wasSilent: () => false,
    });
    const s = this.shared;
    s.incarnation = 1;
    s.now = 1000;
    this.claims.announceSelf();
    s.started = true;
    this.drain();
  }

  readonly conflicts: string[] = [];

  alive(fields: Record<string, unknown>): void {
    this.claims.applyAlive(
      {
        type: 4,
        node: text(fields.Node),
        incarnation: number(fields.Incarnation),
        addr: bytes(fields.Addr),
        port: number(fields.Port),
        meta: bytes(fields.Meta),
        vsn: bytes(fields.Vsn),
      },
      localOrigin,
    );
  }

  run(step: StateVector["steps"][number]["do"]): void {
    const s = this.shared;
    if (step.advanceMs) s.now += step.advanceMs;
    const fields = step.fields ?? {};
    if (step.message === "alive") this.alive(fields);
    const accusation = { incarnation: number(fields.Incarnation), node: text(fields.Node), from: text(fields.From) };
    if (step.message === "suspect") this.claims.applySuspect(accusation, localOrigin);
    if (step.message === "dead") this.claims.applyDead(accusation, localOrigin);
    if (step.message === "pushPullEntry") {
      const node: PushPullNode = {
        name: text(fields.Name),
        addr: bytes(fields.Addr),
        port: number(fields.Port),
        meta: bytes(fields.Meta),
        incarnation: number(fields.Incarnation),
        state: number(fields.State),
        vsn: bytes(fields.Vsn),
      };
      const from = { address: "127.0.0.9", port: 9 };
      this.merger.merge(
        { type: 6, join: false, nodes: [node], userState: new Uint8Array(0) },
        { from, join: false, initiator: true, joinId: 0 },
        () => {},
      );
    }
    if (step.op === "leave") {
      s.leaving = true;
      this.claims.leave(0);
    }
    if (step.op === "reset-probe-ring") {
      s.members.endTurn(s.name, s.rng.probe, s.now, s.config.gossipToTheDeadMs, (name) =>
        this.claims.moves.onForget(name),
      );
    }
  }

  /** Returns the events, in the notation of the vectors, and the broadcasts. Clears both. */
  drain(): { events: string[]; broadcasts: string[] } {
    const events: string[] = this.conflicts.splice(0);
    for (let event = this.shared.events.shift(); event; event = this.shared.events.shift()) {
      const line = vectorEvent(event);
      if (line) events.push(line);
    }
    const broadcasts = this.shared.memberQueue.list().map((broadcast) => toHex(broadcast.bytes));
    this.shared.memberQueue.prune(0);
    return { events, broadcasts };
  }

  nodes(): unknown[] {
    const members = this.shared.members.all().map(({ name, addr, port, meta, incarnation, state, vsn }) => {
      return { name, addr: toHex(addr), port, meta: toHex(meta), incarnation, state, vsn: toHex(vsn) };
    });
    return members.sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}

/** Nil and empty metadata are encoded differently but mean the same. This package writes the empty form. */
function withEmptyMeta(hex: string): string {
  return hex.replace("a44d657461c0", "a44d657461a0");
}

function vectorEvent(event: SwimEvent): string | undefined {
  switch (event.type) {
    case "member-join":
      return `join:${event.member.name}`;
    case "member-leave":
      return `leave:${event.member.name}`;
    case "member-update":
      return `update:${event.member.name}`;
    case "conflict":
      return `conflict:${event.held.name}`;
    default:
      return undefined;
  }
}

describe("the state machine behaves like memberlist", () => {
  const vectors = memberlistVectors<StateVector>("state");
  for (const { name, inputs, steps } of vectors) {
    if (stricter.has(name) || olderBehaviour.has(name)) continue;
    it(name, () => {
      const harness = new Harness(inputs);
      for (const [i, step] of steps.entries()) {
        harness.run(step.do);
        const { events, broadcasts } = harness.drain();
        const where = `step ${i}: ${JSON.stringify(step.do)}`;
        expect(
          events.map((event) => event.replace(/^(conflict:[^:]+).*/, "$1")),
          where,
        ).toEqual((step.after.events ?? []).map((event) => event.replace(/^(conflict:[^:]+).*/, "$1")));
        expect(broadcasts, where).toEqual((step.after.broadcasts ?? []).map(withEmptyMeta));
        expect(harness.shared.awareness.score, where).toBe(step.after.health);
        expect(harness.nodes(), where).toEqual(
          step.after.nodes.map(({ name, addr, port, meta, incarnation, state, vsn }) => ({
            name,
            addr,
            port,
            meta,
            incarnation,
            state,
            vsn,
          })),
        );
        for (const node of step.after.nodes) {
          const timer = node.suspicion;
          const ours = harness.claims.suspicions.get(node.name);
          if (!timer) continue;
          expect(ours, where).toBeDefined();
          expect({ n: ours!.confirmations, k: ours!.wanted, min: ours!.minMs, max: ours!.maxMs }, where).toEqual({
            n: timer.n,
            k: timer.k,
            min: timer.minNs! / 1e6,
            max: timer.maxNs! / 1e6,
          });
        }
      }
    });
  }

  it("ignores incarnation 0, for which memberlist adds a dead member", () => {
    const vector = vectors.find(({ name }) => name === "incarnation-zero")!;
    const harness = new Harness(vector.inputs);
    harness.run(vector.steps[0]!.do);
    expect(harness.nodes()).toHaveLength(1);
    expect(harness.shared.counters.drops["incarnation-zero"]).toBe(1);
  });
});
