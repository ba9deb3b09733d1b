/** A lab's pool of protocol machines, driven as a scenario drives them. */
import { firstExtensionType, MessageType } from "@hearsay/core";
import { applyFault } from "@hearsay/sim/scenario/faults";
import type { Pool } from "@hearsay/sim/scenario/layers";
import type { UpdateKind, UpdateListener } from "@hearsay/sim/scenario/pool";
import type { PoolSettings, SeenState } from "@hearsay/sim/scenario/scenario";
import type { Packet } from "@hearsay/sim/world/fidelity";
import { ObjectPacket } from "@hearsay/sim/world/object-codec";
import { type LabAction, scenarioAction } from "./action.ts";
import { MemberLists } from "./member-lists.ts";
import { Content, type LabListener, type LabModel, View } from "./model.ts";
import { foundersOf, type LabSettings, latencySigma, swimChanges } from "./settings.ts";

const viewOf: Partial<Record<UpdateKind, View>> = {
  joined: View.alive,
  refuted: View.alive,
  suspected: View.suspect,
  dead: View.dead,
  left: View.dead,
};

const viewOfRow: Partial<Record<SeenState, View>> = { alive: View.alive, suspect: View.suspect };

/** Members that get a false claim from its author. Gossip then spreads it. */
const accusedTo = 3;

/** Time after the joins until each member has its watchers: ms. */
const watchersMs = 10_000;

export class PoolModel<P extends Pool = Pool> implements LabModel {
  readonly lists: MemberLists;
  protected readonly pool: P;
  readonly #listener: LabListener;
  readonly #latencyMs: number;
  /** Time of the pool when it was complete: ms. */
  readonly #startedAt: number;
  #isStarted = false;
  #broadcast = 0;

  /** @param createPool makes a pool in which the members know each other after some time, or at once */
  constructor(
    settings: LabSettings,
    listener: LabListener,
    layer: PoolSettings["layer"],
    createPool: (settings: PoolSettings, notify: UpdateListener) => P,
  ) {
    const { members, seed, latencyMs, loss } = settings;
    this.#listener = listener;
    this.#latencyMs = latencyMs;
    const config = swimChanges(settings);
    const common = { profile: "lan", layer, fidelity: "objects", metaBytes: 0 } as const;
    this.pool = createPool({ ...common, nodes: members, seed, config }, (observer, kind, about) => {
      if (!this.#isStarted) return;
      const view = viewOf[kind];
      if (view !== undefined) {
        this.lists.onEvent(observer, about);
        listener.onView(observer, about, view);
      } else if (kind === "heard" && about === this.#broadcast) listener.onRumour(observer);
    });
    const latency = { kind: "lognormal", medianMs: latencyMs, sigma: latencySigma } as const;
    this.pool.network.set({ latency });
    for (const _ of this.pool.warm(foundersOf(settings))) {
      // `warm` starts the members.
    }
    while (!this.pool.agreed()) this.pool.run(1000);
    if (settings.crashReports) this.pool.run(watchersMs);
    this.pool.network.set({ loss });
    this.#startedAt = this.pool.now;
    this.lists = new MemberLists(this.pool);
    this.#isStarted = true;
    this.pool.onRoute((from, to, packet, sentAt, arrivesAt) => {
      const start = this.#startedAt;
      listener.onMessage(from, to, contentOf(packet), sentAt - start, arrivesAt && arrivesAt - start);
    });
  }

  get now(): number {
    return this.pool.now - this.#startedAt;
  }

  run(ms: number): void {
    this.pool.run(ms);
  }

  act(action: LabAction): void {
    if (action.type === "write") return;
    if (action.type === "accuse") {
      this.#accuse(action.by, action.member, action.version);
      return;
    }
    const command = scenarioAction(action);
    if (command.type !== "broadcast") applyFault(this.pool, command as Parameters<typeof applyFault>[1]);
    else if (this.pool.runs(command.from)) {
      // The number must be known before the machines report the broadcast.
      this.#broadcast++;
      this.#listener.onRumour(command.from);
      this.pool.broadcast(command.from, command.text);
    }
    if (action.type === "restart") this.#reportList(action.member);
  }

  /** A new process starts with another list than its predecessor had, and reports no event for the difference. */
  #reportList(observer: number): void {
    for (let about = 0; about < this.pool.size; about++) {
      this.#listener.onView(observer, about, viewOfRow[this.pool.holds(observer, about)] ?? View.dead);
    }
  }

  #accuse(by: number, member: number, version: number | undefined): void {
    const others = this.pool.running().filter((one) => one !== by && one !== member);
    const { now, pool } = this;
    const arrivesAt = now + this.#latencyMs;
    for (const to of others.slice(0, accusedTo)) {
      this.#listener.onMessage(by, to, Content.death, now, arrivesAt);
      pool.at(pool.now + this.#latencyMs, () => pool.accuse(by, member, to, version));
    }
  }
}

const contents: Partial<Record<number, Content>> = {
  [MessageType.dead]: Content.death,
  [MessageType.suspect]: Content.suspicion,
  [MessageType.alive]: Content.alive,
  [MessageType.user]: Content.rumour,
  [MessageType.indirectPing]: Content.relay,
  [MessageType.nack]: Content.relay,
};

function contentOf(packet: Packet): Content {
  let content: Content = Content.check;
  if (!(packet instanceof ObjectPacket)) return content;
  for (const message of packet.messages) {
    const isExtension = message.type === MessageType.user && (message.payload[0] ?? 0) >= firstExtensionType;
    const other = isExtension ? Content.check : (contents[message.type] ?? Content.check);
    if (ranks.indexOf(other) > ranks.indexOf(content)) content = other;
  }
  return content;
}

/** A packet is drawn as its most important message. */
const ranks = [Content.check, Content.relay, Content.rumour, Content.alive, Content.suspicion, Content.death];
