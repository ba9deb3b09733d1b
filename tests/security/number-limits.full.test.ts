/**
 * No claim brings a member into a state that it cannot leave. Each number that orders messages is forged just below, at and above each
 * of its limits, for its subject alone, for the others alone, and for all. Afterwards the subject's next change reaches every member.
 */

import { type MemberView, MessageType, type PushPullNode } from "@hearsay/core";
import { describe, expect, it, vi } from "vitest";
import { alwaysAccepted, refutationRoom } from "../../packages/core/src/claims/incarnations.ts";
import {
  encodeChannelMessage,
  generationLimit,
  maxGeneration,
  maxIndex,
} from "../../packages/features/src/channels/protocol/peers/messages.ts";
import { encodeCounterMessage, maxVersion } from "../../packages/features/src/counters/protocol/table/counter-codec.ts";
import { CounterTable } from "../../packages/features/src/counters/protocol/table/counter-table.ts";
import { encodeReports } from "../../packages/features/src/detectors/protocol/crash/messages.ts";
import { maxCounter } from "../../packages/features/src/state/protocol/config/config.ts";
import { forged } from "../../packages/features/src/state/protocol/testing/forge.ts";
import { inspect } from "../../packages/features/src/state/protocol/testing/internals.ts";
import { Sealer } from "../../packages/mesh/src/model/envelope.ts";
import { encodeLeave, encodeQuery, encodeState, encodeUserEvent } from "../../packages/serf/src/model/encode.ts";
import { maxLTime, maxLTimeJump, maxSteps } from "../../packages/serf/src/model/lamport.ts";
import type { ExtendedSerf } from "../facade.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";

const subjectName = "node-1";
const audiences = ["the subject", "the others", "all"] as const;
type Audience = (typeof audiences)[number];
const around = (...limits: number[]) => limits.flatMap((limit) => [limit - 1, limit, limit + 1]);

class Scene {
  readonly audience: Audience;
  readonly pool: ExtendedPool;
  readonly subject: ExtendedNode;
  /** Members that have received the subject's latest event, query or channel message. */
  readonly #reached = new Set<string>();
  #round = 0;

  constructor(audience: Audience, isSigned: boolean) {
    this.audience = audience;
    this.pool = new ExtendedPool({ seed: 30, size: 4, extensions: isSigned ? identities() : () => ({}) });
    for (let i = 0; i < 3; i++) this.add();
    this.pool.world.run(5000);
    this.subject = this.pool.nodes[1]!;
    this.pool.world.onEvent = ({ machine }, event) => {
      const isNamed = (event.type === "user-event" || event.type === "query") && event.name === this.#mark;
      if (isNamed || (event.type === "channel-message" && String(event.value) === this.#mark))
        this.#reached.add(machine.name);
    };
  }

  get #mark(): string {
    return String(this.#round);
  }

  get self(): MemberView {
    return this.subject.machine.swim.local();
  }

  add(): void {
    const node = this.pool.add();
    if (node.index > 0) this.pool.join(node, this.pool.nodes[0]!);
  }

  /** Gives each node of the audience an input that seems to come from a member. */
  forge(input: (machine: ExtendedSerf, from: ExtendedNode, now: number) => unknown): void {
    for (const node of this.pool.living()) {
      if (this.audience !== "all" && (node === this.subject) !== (this.audience === "the subject")) continue;
      const from = this.pool.nodes[node.index === 0 ? 2 : 0]!;
      this.pool.world.act(node, (machine, now) => input(machine, from, now));
    }
    this.pool.world.run(1000);
  }

  packet(message: Parameters<ExtendedSerf["codec"]["encode"]>[0]): void {
    this.forge((machine, from, now) => machine.handlePacket(from.endpoint, machine.codec.encode(message), now));
  }

  user(payload: Uint8Array): void {
    this.packet({ type: MessageType.user, payload });
  }

  extension(body: Uint8Array): void {
    this.forge((machine, from, now) => {
      const payload = new Sealer(from.machine.name).seal(body);
      machine.handlePacket(from.endpoint, machine.codec.encode({ type: MessageType.user, payload }), now);
    });
  }

  exchange(nodes: PushPullNode[], userState: Uint8Array = new Uint8Array(0)): void {
    const message = { type: MessageType.pushPull, join: false, nodes, userState };
    this.forge((machine, from, now) => machine.handleStreamRequest(from.endpoint, message, now));
  }

  /** The subject makes a change, again after each 10 s. Returns whether all members had the latest one within five minutes. */
  recovers(
    change: (machine: ExtendedSerf, mark: string, now: number) => unknown,
    hasIt = (machine: ExtendedSerf, _mark: string) => machine.name === subjectName || this.#reached.has(machine.name),
  ): boolean {
    const { pool } = this;
    for (let attempt = 0; attempt < 30; attempt++) {
      this.#round++;
      this.#reached.clear();
      pool.world.act(this.subject, (machine, now) => change(machine, this.#mark, now));
      const isEverywhere = () => pool.living().every(({ machine }) => hasIt(machine, this.#mark));
      if (pool.world.runUntil(isEverywhere, 10_000, 250) !== undefined) return true;
    }
    return false;
  }

  isListedAgain(): boolean {
    return this.recovers(
      (machine, mark, now) => machine.setTags({ mark }, now),
      (machine, mark) => {
        const member = machine.serf.member(subjectName);
        return member?.status === "alive" && member.tags.mark === mark && !machine.isStopping(subjectName);
      },
    );
  }
}

const elsewhere = Uint8Array.of(10, 0, 9, 9);
const aliveOf = ({ addr, port, meta, vsn }: MemberView) => ({
  type: MessageType.alive,
  node: subjectName,
  addr,
  port,
  meta,
  vsn,
});
const accusation = { node: subjectName, from: "node-2" };

const claims: Readonly<Record<string, (scene: Scene, incarnation: number) => void>> = {
  suspect: (scene, incarnation) => scene.packet({ type: MessageType.suspect, ...accusation, incarnation }),
  dead: (scene, incarnation) => scene.packet({ type: MessageType.dead, ...accusation, incarnation }),
  left: (scene, incarnation) => scene.packet({ type: MessageType.dead, ...accusation, from: subjectName, incarnation }),
  alive: (scene, incarnation) => scene.packet({ ...aliveOf(scene.self), incarnation }),
  "alive elsewhere": (scene, incarnation) => scene.packet({ ...aliveOf(scene.self), addr: elsewhere, incarnation }),
  "suspect elsewhere, in a push/pull": (scene, incarnation) =>
    scene.exchange([{ ...scene.self, addr: elsewhere, incarnation, state: 1 }]),
  stopping: (scene, incarnation) => scene.extension(encodeReports([{ kind: "stop", name: subjectName, incarnation }])),
};

describe.each(audiences)("sent to %s", (audience) => {
  describe.each(["off", "enforce"])("incarnations, with %s", (mode) => {
    it.each(Object.keys(claims))("%s", (claim) => {
      const scene = new Scene(audience, mode === "enforce");
      const limit = () => alwaysAccepted + Math.floor(scene.pool.world.now / 1000);
      // The last two limits are at the end of the range.
      const limits = [
        () => alwaysAccepted,
        limit,
        () => limit() + refutationRoom,
        () => 0xfffe_ffff,
        () => 0xffff_fffe,
      ];
      for (const [i, limitNow] of limits.entries()) {
        for (const step of [-1, 0, 1]) {
          // The rising limit has to pass the subject's incarnation, or the claim would be an old one.
          if (i === 1 || i === 2) scene.pool.world.run(5000);
          claims[claim]!(scene, limitNow() + step);
          expect(scene.isListedAgain(), `limit ${i}, ${step}`).toBe(true);
        }
      }
      scene.add();
      claims.dead!(scene, scene.self.incarnation);
      expect(scene.isListedAgain(), "with a newcomer").toBe(true);
    });
  });

  it("a flood of suspicions does not raise the incarnation faster than its limit rises", () => {
    const scene = new Scene(audience, false);
    scene.forge((machine, from, now) => {
      for (let incarnation = alwaysAccepted; incarnation < alwaysAccepted + 2000; incarnation++) {
        const packet = machine.codec.encode({ type: MessageType.suspect, ...accusation, incarnation });
        machine.handlePacket(from.endpoint, packet, now);
      }
    });
    expect(scene.self.incarnation).toBeLessThan(alwaysAccepted + refutationRoom);
    expect(scene.isListedAgain()).toBe(true);
  });

  const query = {
    id: 1,
    addr: elsewhere,
    port: 1,
    sourceNode: "x",
    filters: null,
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1,
  };
  it.each<[string, (scene: Scene, lTime: number) => void]>([
    ["a leave", (scene, lTime) => scene.user(encodeLeave({ lTime, node: subjectName, prune: false }))],
    ["an event", (scene, lTime) => scene.user(encodeUserEvent({ lTime, name: "x", payload: null, coalesce: false }))],
    ["a query", (scene, lTime) => scene.user(encodeQuery({ ...query, lTime, name: "x", payload: null }))],
    [
      "a push/pull",
      (scene, lTime) => {
        const members = { statusLTimes: new Map([[subjectName, lTime]]), leftMembers: [subjectName] };
        scene.exchange([], encodeState({ lTime, eventLTime: lTime, queryLTime: lTime, events: [], ...members }));
      },
    ],
  ])("Lamport times in %s", (what, send) => {
    const scene = new Scene(audience, false);
    const clock = () => {
      const { memberTime, eventTime, queryTime } = scene.subject.machine.serf.stats();
      return what === "an event" ? eventTime : what === "a query" ? queryTime : memberTime;
    };
    for (const limit of [() => clock() + maxSteps, () => clock() + maxLTimeJump, () => 2 ** 52, () => maxLTime]) {
      for (const step of [-1, 0, 1]) {
        // A clock makes one jump in a minute.
        scene.pool.world.run(60_000);
        send(scene, limit() + step);
        const recovered = [
          scene.isListedAgain(),
          scene.recovers((machine, mark, now) => machine.userEvent(mark, null, false, now)),
          scene.recovers((machine, name, now) => machine.query({ name, payload: null }, now)),
        ];
        expect(recovered, `${limit} ${step}`).toEqual([true, true, true]);
      }
    }
  });

  it("generations and versions of a member's keys", () => {
    const scene = new Scene(audience, false);
    const { state } = scene.subject.machine;
    const isWritten = () =>
      scene.recovers(
        (machine, mark, now) => machine.setState("k", Uint8Array.of(Number(mark)), now),
        (machine, mark) => String(machine.state.entries(subjectName)[0]?.value) === mark,
      );
    const send = (generation: number, to: number) => {
      const writes = [{ key: "k", version: to, value: Uint8Array.of(0) }];
      const deltas = [{ owner: subjectName, generation, from: 0, to, lastGcVersion: 0, writes }];
      scene.extension(forged({ rumour: true, deltas }));
      expect(isWritten(), `${generation} ${to}`).toBe(true);
    };
    expect(isWritten()).toBe(true);
    const own = () => inspect(state).owners.find(({ owner }) => owner === subjectName)!.generation;
    for (const version of around(2 ** 52)) send(own(), version);
    for (const step of [-1, 0, 1]) send(state.wallAt(scene.pool.world.now) + 365 * 24 * 3600_000 + step, 1);
    for (const generation of around(2 ** 52)) send(generation, 1);
  });

  it("heartbeats of a member", () => {
    const scene = new Scene(audience, false);
    const { pool, subject } = scene;
    pool.world.act(subject, (machine, now) => machine.usePhi(now));
    pool.world.run(10_000);
    const seenBy = ({ state }: ExtendedSerf) => inspect(state).owners.find(({ owner }) => owner === subjectName)!;
    const own = () => seenBy(subject.machine);
    // A node believes a leap if the next heartbeat continues it.
    for (const limit of [() => own().heartbeat + 32, () => maxCounter]) {
      for (const step of [-1, 0, 1]) {
        const { generation } = own();
        for (const heartbeat of [limit() + step - 1, limit() + step])
          scene.extension(forged({ heartbeats: [{ owner: subjectName, generation, heartbeat }] }));
        const sent = own().heartbeat;
        const isTrue = ({ heartbeat }: { heartbeat: number }) => heartbeat > sent && heartbeat <= own().heartbeat;
        const isHeard = () => pool.living().every(({ machine }) => isTrue(seenBy(machine)));
        expect(pool.world.runUntil(isHeard, 60_000, 250), `${limit} ${step}`).toBeDefined();
      }
    }
  });

  it.each(["present", "next"])("versions of a member's counts, in its %s generation", (which) => {
    const scene = new Scene(audience, false);
    const { counters } = scene.subject.machine;
    let total = 0n;
    const isCounted = () =>
      scene.recovers(
        (machine, _mark, now) => {
          machine.addTo("c", 1, now);
          total++;
        },
        (machine) => machine.counters.value("c") === total,
      );
    const deltaOf = (id: string, version: number) => {
      const tallies = [{ counter: "forged", plus: 1, minus: 0, version }];
      return { id, writer: subjectName, from: 0, to: version, tallies };
    };
    expect(isCounted()).toBe(true);
    for (const version of around(maxVersion)) {
      const present = deltaOf(counters.ownId, version);
      const generations = [present];
      if (which === "next") {
        // The generation to which the subject will change follows from its present one.
        const counterGeneration = counters.generation(counters.ownId)!.number!;
        const copy = new CounterTable({ writer: subjectName, counterGeneration });
        const { tallies } = counters.generation(counters.ownId)!;
        for (const { plus } of tallies.all()) copy.add("c", plus);
        copy.merge(present);
        generations.unshift(deltaOf(copy.ownId, version));
      }
      scene.extension(encodeCounterMessage({ type: "delta", generations }));
      for (let i = 0; i < 3; i++) expect(isCounted(), `${version}`).toBe(true);
    }
  });

  it("generations and sequence numbers of a member's messages in a channel", () => {
    const scene = new Scene(audience, false);
    const { pool, subject } = scene;
    const wallMs = () => subject.machine.state.wallAt(pool.world.now);
    let own = 0;
    const { onEvent } = pool.world;
    pool.world.onEvent = (node, event, ...rest) => {
      if (event.type === "channel-message" && node === subject) own = event.generation;
      onEvent?.(node, event, ...rest);
    };
    for (const node of pool.nodes) pool.world.act(node, (machine, now) => machine.subscribe("c", new Map(), 0, now));
    pool.world.run(2000);
    const isPublished = () =>
      scene.recovers((machine, mark, now) => machine.publish("c", Uint8Array.of(Number(mark)), now));
    const send = (generation: number, index: number, seq = index) => {
      const records = [{ seq, isEnd: true, bytes: Uint8Array.of(0) }];
      const head = { channel: "c", sender: subjectName, generation, reply: false };
      scene.extension(
        encodeChannelMessage({ type: "data", ...head, first: index, index, segment: undefined, records }),
      );
      const positions = [{ sender: subjectName, generation, first: index, last: index, seq, next: 0 }];
      const flags = { subscribed: true, greeting: false, more: false, range: undefined };
      scene.extension(encodeChannelMessage({ type: "positions", ...head, ...flags, positions }));
      expect(isPublished(), `${generation} ${index} ${seq}`).toBe(true);
    };
    expect(isPublished()).toBe(true);
    for (const index of around(maxIndex)) send(own, index);
    for (const step of [-1, 0, 1]) send(generationLimit(wallMs()) + step, 1);
    for (const generation of around(maxGeneration)) send(generation, 1);
  });
});

describe("a claim above the limit, which Serf's agents believe", () => {
  const incarnation = 0xc000_0000;
  /** Incarnations above the limit that the subject sends after the input. */
  function answersTo(input: (scene: Scene) => void): number[] {
    const scene = new Scene("the subject", false);
    const { codec } = scene.subject.machine;
    const before = scene.self.incarnation;
    const answers: number[] = [];
    const encoded = vi.spyOn(codec, "encodeInto");
    input(scene);
    for (const [message] of encoded.mock.calls)
      if (message.type === MessageType.alive && message.incarnation > alwaysAccepted) answers.push(message.incarnation);
    encoded.mockRestore();
    expect(scene.self.incarnation).toBe(before);
    return answers;
  }

  it.each(["suspect", "dead", "left"])("is refuted to its sender: %s", (claim) => {
    expect(answersTo((scene) => claims[claim]!(scene, incarnation))).toEqual([incarnation + 1]);
  });

  it("is refuted if it is an alive message with other tags, and not with the same", () => {
    const alive = (scene: Scene) => ({ ...aliveOf(scene.self), incarnation });
    expect(answersTo((scene) => scene.packet({ ...alive(scene), meta: null }))).toEqual([incarnation + 1]);
    expect(answersTo((scene) => scene.packet(alive(scene)))).toEqual([]);
  });

  it("is refuted to members only, at a limited rate", () => {
    const flood = (port?: number) => (scene: Scene) =>
      scene.forge((machine, { endpoint }, now) => {
        const packet = machine.codec.encode({ type: MessageType.suspect, ...accusation, incarnation });
        for (let i = 0; i < 100; i++) machine.handlePacket({ ...endpoint, port: port ?? endpoint.port }, packet, now);
      });
    expect([answersTo(flood()).length, answersTo(flood(1)).length]).toEqual([10, 0]);
  });
});

it.each([0xffff_fffd, 0xffff_ffff])("sequence numbers of pings wrap around after %i, and no probe fails", (seqNo) => {
  const pool = new ExtendedPool({
    seed: 30,
    size: 3,
    machine: (options) => {
      const fork = options.rng.fork.bind(options.rng);
      options.rng.fork = (purpose) => Object.assign(fork(purpose), purpose === "seqNo" ? { uint32: () => seqNo } : {});
      return options;
    },
  });
  for (let i = 0; i < 3; i++) pool.add();
  for (const node of pool.nodes.slice(1)) pool.join(node, pool.nodes[0]!);
  pool.world.run(10_000);
  for (const { machine } of pool.nodes) {
    expect(machine.swim.counters.probes).toBeGreaterThan(5);
    expect(machine.swim.counters.probesFailed).toBe(0);
  }
});
