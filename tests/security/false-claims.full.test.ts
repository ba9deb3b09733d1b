/**
 * A member with the pool's key makes false claims about another member, in the simulator. SECURITY.md has the results as a table,
 * which is compared here.
 */

import { readFileSync } from "node:fs";
import {
  type Alive,
  type Dead,
  type IndirectPing,
  type MemberView,
  MessageType,
  type PushPullNode,
  type Suspect,
} from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { alwaysAccepted } from "../../packages/core/src/claims/incarnations.ts";
import { encodeCounterMessage } from "../../packages/features/src/counters/protocol/table/counter-codec.ts";
import { encodeReports } from "../../packages/features/src/detectors/protocol/crash/messages.ts";
import { encodeClaimMessage } from "../../packages/features/src/identity/protocol/messages.ts";
import { encodeClaim, noNonce, signedBytes } from "../../packages/features/src/identity/protocol/signed-claim.ts";
import type { NodeWrite } from "../../packages/features/src/state/protocol/codec/messages.ts";
import { forged } from "../../packages/features/src/state/protocol/testing/forge.ts";
import { inspect } from "../../packages/features/src/state/protocol/testing/internals.ts";
import { Sealer } from "../../packages/mesh/src/model/envelope.ts";
import { encodeLeave, encodeQuery, encodeState } from "../../packages/serf/src/model/encode.ts";
import { encodeKeyRequest } from "../../packages/serf/src/queries/key-messages.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities, signerOf } from "../identities.ts";

const modes = ["off", "observe", "enforce"] as const;
type Mode = (typeof modes)[number];

const victimName = "node-1";
/** A key and a count of the subject, and the value of both. */
const key = "k";
const counter = "c";
const value = 5;

/** A pool of eight. The last one makes the false claims; the others and the subject of the claims are honest. */
class Scene {
  readonly pool: ExtendedPool;
  readonly victim: ExtendedNode;
  readonly liar: ExtendedNode;
  /** What honest members have reported about the subject. */
  readonly seen = new Set<string>();
  /** The subject as the liar saw it before anything happened. */
  readonly before: MemberView;

  /** The liar starts a process with the subject's name, and a key of its own. */
  #hasImpostor = false;
  #isRelayLying = false;

  constructor(mode: Mode, size = 8, seed = 8) {
    const signed = identities({ mode: mode === "off" ? "observe" : mode });
    const impostor = identities({ mode: mode === "off" ? "observe" : mode, signer: signerOf("impostor", 1) });
    this.pool = new ExtendedPool({
      seed,
      size,
      machine: (options, index) => {
        const keys: Uint8Array[] = [];
        const install = (added: Uint8Array) => void keys.push(added);
        const isJudgedElsewhere = () => index === size - 1 && this.#isRelayLying;
        return {
          ...options,
          isJudgedElsewhere,
          keyring: { install, use() {}, remove() {}, keys: () => [new Uint8Array(16), ...keys] },
        };
      },
      extensions: (name) => {
        if (mode === "off") return {};
        return name === victimName && this.#hasImpostor ? impostor(name) : signed(name);
      },
    });
    for (let i = 0; i < size; i++) this.#add();
    if (this.pool.world.runUntil(() => this.pool.agreed(), 20_000, 50) === undefined) throw new Error("never came up");
    this.pool.world.run(5000);
    this.victim = this.pool.nodes[1]!;
    this.liar = this.pool.nodes[size - 1]!;
    this.before = this.liar.machine.swim.member(victimName)!;
    this.listen();
  }

  listen(): void {
    this.seen.clear();
    this.pool.world.onEvent = (node, event) => {
      if (event.type === "keyring-change") this.seen.add("keyring");
      if (node === this.liar || node.machine.name === victimName) return;
      if (event.type === "node-change" && event.owner === victimName)
        this.seen.add(event.after === null ? "deleted" : "written");
      if (!("member" in event)) return;
      const { type, member } = event;
      if (member.name === victimName && /^member-(join|leave|failed|update|reap)$/.test(type)) this.seen.add(type);
    };
  }

  #add(): ExtendedNode {
    const node = this.pool.add();
    if (node.index > 0) this.pool.join(node, this.pool.nodes[0]!);
    this.pool.world.run(100);
    return node;
  }

  /** A new member, which knows only what the others and the liar say. */
  newcomer(): void {
    this.#add();
  }

  /** A process with the subject's name joins from another address. */
  impersonate(): void {
    this.#hasImpostor = true;
    this.pool.join(this.pool.add({ name: victimName }), this.liar);
  }

  get honest(): readonly ExtendedNode[] {
    return this.pool.living().filter((node) => node !== this.liar && node.machine.name !== victimName);
  }

  /** Sends a message to every honest member but the subject, three times. */
  send(message: Alive | Dead | Suspect): void {
    this.#packet(this.liar.machine.codec.encode(message));
  }

  sendToSubject(message: Suspect): void {
    const bytes = this.liar.machine.codec.encode(message);
    this.pool.world.act(this.victim, (machine, now) => machine.handlePacket(this.liar.endpoint, bytes, now));
    this.pool.world.run(1000);
  }

  /** The liar acknowledges every indirect ping without asking its target, and suspects no member. */
  acknowledgeAll(): void {
    this.#isRelayLying = true;
    const { machine } = this.liar;
    const { codec } = machine;
    const handlePacket = machine.handlePacket.bind(machine);
    const ignore = () => {};
    const others = { onPing: ignore, onAck: ignore, onNack: ignore, onSuspect: ignore, onDead: ignore };
    const { world } = this.pool;
    machine.handlePacket = (from, bytes, now) => {
      const asker = world.find(from)!;
      const onIndirectPing = ({ seqNo }: IndirectPing) => {
        const ack = codec.encode({ type: MessageType.ack, seqNo, payload: null });
        world.at(now + 1, () => world.act(asker, (other, at) => other.handlePacket(this.liar.endpoint, ack, at)));
      };
      codec.openPacket(bytes.slice(), { ...others, onAlive: ignore, onUser: ignore, onDrop: ignore, onIndirectPing });
      handlePacket(from, bytes, now);
    };
  }

  /** Notes the last of these times, in seconds from now, at which an honest member still lists the subject as alive. */
  expectFailure(...seconds: readonly number[]): void {
    const keptAt = seconds.filter((time, i) => {
      this.pool.world.run(1000 * (time - (seconds[i - 1] ?? 0)));
      return this.honest.some(({ machine }) => machine.serf.member(victimName)?.status === "alive");
    });
    this.listen();
    if (keptAt.length > 0) this.seen.add(`kept ${keptAt.at(-1)} s`);
  }

  /** A process with the subject's name and a key of its own starts at the subject's address. */
  replace(): void {
    this.#hasImpostor = true;
    this.pool.world.crash(this.victim);
    this.pool.restart(this.victim, this.liar);
  }

  /** The same for messages of Serf and of the extensions. */
  sendUser(payload: Uint8Array): void {
    this.#packet(this.liar.machine.codec.encode({ type: MessageType.user, payload }));
  }

  sendExtension(body: Uint8Array): void {
    this.sendUser(new Sealer(this.liar.machine.name).seal(body));
  }

  #packet(bytes: Uint8Array): void {
    for (let i = 0; i < 3; i++) {
      for (const node of this.honest) {
        this.pool.world.act(node, (machine, now) => machine.handlePacket(this.liar.endpoint, bytes, now));
      }
      this.pool.world.run(300);
    }
  }

  /** Makes a push/pull with a false entry about the subject. */
  exchange(entry: Partial<PushPullNode>, userState: Uint8Array = new Uint8Array(0)): void {
    const { name, incarnation, addr, port, meta, vsn } = this.before;
    const nodes = [{ name, incarnation, addr, port, meta, vsn, state: 0 as const, ...entry }];
    for (const node of this.honest) {
      this.pool.world.act(node, (machine, now) =>
        machine.handleStreamRequest(
          this.liar.endpoint,
          { type: MessageType.pushPull, join: false, nodes, userState },
          now,
        ),
      );
    }
  }

  /** The subject writes a key and counts. */
  writeData(): void {
    this.pool.world.act(this.victim, (machine, now) => {
      machine.setState(key, Uint8Array.of(value), now);
      machine.addTo(counter, value, now);
    });
    this.pool.world.run(5000);
  }

  /** Sends writes of the subject's map, after its last one or of a new process. */
  sendWrites(writes: readonly NodeWrite[], isNewProcess: boolean): void {
    const { generation, maxVersion } = inspect(this.liar.machine.state).owners.find((map) => map.owner === victimName)!;
    const from = isNewProcess ? 0 : maxVersion;
    const changes = { generation: generation + (isNewProcess ? 1 : 0), from, to: from + 1, lastGcVersion: 0 };
    this.sendExtension(forged({ rumour: true, deltas: [{ owner: victimName, ...changes, writes }] }));
  }

  /** Sends a total of the subject's counter. */
  sendCount(plus: number, version: number): void {
    const { counters } = this.liar.machine;
    const id = Array.from({ length: 64 }, (_, bucket) => counters.idsOf(bucket))
      .flat()
      .find((one) => counters.generation(one)?.writer === victimName)!;
    const tallies = [{ counter, plus, minus: 0, version }];
    const generations = [{ id, writer: victimName, from: 0, to: version, tallies }];
    this.sendExtension(encodeCounterMessage({ type: "delta", generations }));
  }

  /** Runs the pool, and notes whether any honest member has another value of the subject's counter meanwhile. */
  watch(durationMs: number): void {
    for (let ms = 0; ms < durationMs; ms += 500) {
      this.pool.world.run(500);
      const counts = this.honest.map(({ machine }) => machine.counterInstances.contribution(victimName, counter));
      if (counts.some((count) => count !== BigInt(value))) this.seen.add("counted");
    }
  }

  alive(changes: Partial<Alive> = {}): Alive {
    const { name, incarnation, addr, port, meta, vsn } = this.before;
    return { type: MessageType.alive, node: name, incarnation: incarnation + 1, addr, port, meta, vsn, ...changes };
  }

  /** The subject's last signed claim, as the liar received it. */
  oldClaim(): Uint8Array {
    const signer = signerOf(victimName, 1);
    const { name, incarnation, addr, port, meta, vsn } = this.before;
    const claim = { kind: "alive", name, incarnation, addr, port, meta, vsn, start: signer.start } as const;
    const body = encodeClaim(claim);
    const signature = signer.sign(signedBytes("", noNonce, body));
    return encodeClaimMessage({ type: "claims", claims: [{ ...claim, body, signature }] });
  }

  end(graceful: boolean): void {
    if (graceful) {
      this.pool.leave(this.victim);
      this.pool.world.run(8000);
    }
    this.pool.world.crash(this.victim);
    this.pool.world.run(60_000);
    this.listen();
  }
}

const lastIncarnation = alwaysAccepted;

/** The only claim that has an effect with `enforce`. Its delay depends on the seed. */
const impostorAtAddress = "An impostor at the address of the crashed A answers its pings";

/** The false claims, as they are named in SECURITY.md. */
const claims: Readonly<Record<string, (scene: Scene) => void>> = {
  "A is suspect": (scene) =>
    scene.send({ type: MessageType.suspect, node: victimName, incarnation: scene.before.incarnation, from: "node-2" }),
  "A is suspect (told to A itself, with a very high incarnation)": (scene) => {
    scene.sendToSubject({ type: MessageType.suspect, node: victimName, incarnation: 0xfffe_ffff, from: "node-2" });
    scene.send({ type: MessageType.suspect, node: victimName, incarnation: scene.before.incarnation, from: "node-2" });
  },
  "A is dead": (scene) =>
    scene.send({ type: MessageType.dead, node: victimName, incarnation: scene.before.incarnation, from: "node-2" }),
  "A is dead (with the highest incarnation)": (scene) =>
    scene.send({ type: MessageType.dead, node: victimName, incarnation: lastIncarnation, from: "node-2" }),
  "A has left": (scene) =>
    scene.send({ type: MessageType.dead, node: victimName, incarnation: scene.before.incarnation, from: victimName }),
  "A has left (sent in a push/pull)": (scene) => scene.exchange({ state: 3 }),
  "A has left (sent in Serf's messages)": (scene) => {
    const lTime = scene.liar.machine.serf.stats().memberTime + 5;
    scene.sendUser(encodeLeave({ lTime, node: victimName, prune: true }));
    scene.exchange(
      {},
      encodeState({
        lTime,
        statusLTimes: new Map([[victimName, lTime]]),
        leftMembers: [victimName],
        eventLTime: 1,
        events: [],
        queryLTime: 1,
      }),
    );
    scene.send({ type: MessageType.dead, node: victimName, incarnation: scene.before.incarnation, from: victimName });
  },
  "A's host refuses connections": (scene) => {
    const { incarnation, endpoint } = scene.before;
    const observers = ["node-2", "node-3", "node-4"];
    scene.sendExtension(
      encodeReports([{ kind: "refusal", name: victimName, incarnation, ageMs: 240, endpoint, observers }]),
    );
  },
  "A has another address": (scene) => {
    scene.send(scene.alive({ addr: Uint8Array.of(10, 0, 9, 9) }));
    scene.send({ type: MessageType.suspect, node: victimName, incarnation: scene.before.incarnation, from: "node-2" });
  },
  "A has other tags": (scene) => scene.send(scene.alive({ meta: Uint8Array.of(0xff, 0x80) })),
  "A is alive, although it has left": (scene) => {
    scene.end(true);
    scene.send(scene.alive());
    scene.sendExtension(scene.oldClaim());
  },
  "A is alive, although it has crashed": (scene) => {
    scene.end(false);
    scene.send(scene.alive());
    scene.sendExtension(scene.oldClaim());
  },
  "A is alive, although it has left (told to a new member)": (scene) => {
    scene.end(true);
    scene.newcomer();
    scene.send(scene.alive());
    scene.sendExtension(scene.oldClaim());
  },
  "An impostor joins under the name of A, which has crashed": (scene) => {
    scene.end(false);
    scene.impersonate();
  },
  [impostorAtAddress]: (scene) => {
    scene.replace();
    scene.expectFailure(5, 30);
  },
  "A has answered an indirect ping, although its machine is lost": (scene) => {
    scene.acknowledgeAll();
    scene.pool.world.crash(scene.victim, { host: true });
    scene.expectFailure(20);
  },
  "A installs an encryption key": (scene) => {
    const { addr, port } = scene.before;
    const lTime = scene.liar.machine.serf.stats().queryTime;
    const head = { lTime, id: 1, addr, port, sourceNode: victimName, filters: null, flags: 0, relayFactor: 0 };
    const payload = encodeKeyRequest(new Uint8Array(16).fill(1));
    scene.sendUser(encodeQuery({ ...head, timeoutNs: 1e9, name: "_serf_install-key", payload }));
  },
};

/** False data in the subject's name. */
const dataClaims: Readonly<Record<string, (scene: Scene) => void>> = {
  "A has changed one of its own keys": (scene) =>
    scene.sendWrites(
      [{ key, version: scene.liar.machine.state.versionOf(victimName) + 1, value: Uint8Array.of(9) }],
      false,
    ),
  "A has deleted one of its own keys": (scene) =>
    scene.sendWrites([{ key, version: scene.liar.machine.state.versionOf(victimName) + 1, value: null }], false),
  "A has restarted, and has no own keys": (scene) => scene.sendWrites([], true),
  "A has added less to a counter": (scene) => scene.sendCount(1, 1),
  "A has added more to a counter": (scene) => scene.sendCount(1000, 2),
};

/** The table's sentences, by the honest members' observations, in the order of their first occurrence. */
const effects: Readonly<Record<string, string>> = {
  "": "No effect",
  "member-failed, member-join": "A is reported as failed, then returns",
  "member-join, member-failed": "A seems to return, then is reported as failed",
  "member-join, member-failed, member-leave": "A seems to return, then is reported as failed and as left",
  "member-join": "The impostor is listed as A",
  "member-update": "Members report a change of A",
  "kept 5 s": "A is declared failed late, within 30 s",
  "kept 20 s": "A is still listed as alive 20 s later",
  "kept 30 s": "A is still listed as alive 30 s later",
  keyring: "Members install the key",
  written: "The key's value changes",
  "deleted, written": "The key disappears, then returns",
  counted: "A's contribution changes",
};

function seenBy({ seen }: Scene): string {
  const observations = [...seen].join(", ");
  return effects[observations] ?? observations;
}

/** What the honest members believed within the next 30 s. */
function outcome(claim: string, mode: Mode, seed?: number): string {
  // In a pool of five, each member is a relay for each indirect ping.
  const scene = new Scene(mode, claim.includes("an indirect ping") ? 5 : 8, seed);
  claims[claim]!(scene);
  scene.pool.world.run(30_000);
  return seenBy(scene);
}

/** The same for all false data, one after the other. */
function dataOutcomes(mode: Mode): string[] {
  const scene = new Scene(mode);
  scene.writeData();
  return Object.values(dataClaims).map((claim) => {
    scene.listen();
    claim(scene);
    scene.watch(10_000);
    return seenBy(scene);
  });
}

/** The table in SECURITY.md: the outcomes by claim. */
const page = readFileSync(new URL("../../SECURITY.md", import.meta.url), "utf8");
const [lines] = page.slice(page.indexOf("| False claim")).split("\n\n");
const table = new Map(
  lines!.split("\n").map((line): [string, string[]] => {
    const [claim, ...outcomes] = line.slice(2, -2).split(" | ");
    return [claim!, outcomes];
  }),
);

describe("SECURITY.md says what false claims do", () => {
  it("has a row for each", () => {
    const names = ["False claim", "---", ...Object.keys(claims), ...Object.keys(dataClaims)];
    expect([...table.keys()]).toEqual(names);
    expect(table.get("False claim")).toEqual(modes.map((mode) => `\`${mode}\``));
    expect(names.slice(2).filter((name) => table.get(name)!.at(-1) !== "No effect")).toEqual([impostorAtAddress]);
  });

  it.each(Object.keys(claims))("%s", (claim) => {
    expect(modes.map((mode) => outcome(claim, mode))).toEqual(table.get(claim));
  });

  it.each([1, 2, 3, 4, 5])(`${impostorAtAddress}, with enforce and the seed %i`, (seed) => {
    expect(outcome(impostorAtAddress, "enforce", seed)).toBe(table.get(impostorAtAddress)!.at(-1));
  });

  it.each(modes)("data, with %s", (mode) => {
    const expected = Object.keys(dataClaims).map((claim) => table.get(claim)![modes.indexOf(mode)]);
    expect(dataOutcomes(mode)).toEqual(expected);
  });
});
