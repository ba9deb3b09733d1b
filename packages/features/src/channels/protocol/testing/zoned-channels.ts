/**
 * Channels over several zones on a simulated network: members reach their own zone, and bridges also the bridges of other zones.
 */
import { Rng } from "@hearsay/core";
import { type ChannelSettings, Channels } from "../channels.ts";
import type { Message } from "./channel-pool.ts";

export interface Member {
  /** `name.zone` */
  readonly name: string;
  readonly zone: string;
  machine: Channels;
  generation: number;
  isUp: boolean;
  isBridge: boolean;
  isReady: boolean;
  readonly received: Message[];
  readonly published: Set<number>;
  /** Ids of the messages that the bridges of its zone have refused. */
  readonly refused: number[];
}

export interface ZonesOptions extends Partial<ChannelSettings> {
  /** Share of packets lost: 0 … 1. */
  readonly loss?: number;
  readonly seed?: number;
  /** Packets between zones take this time: ms. Default 40. */
  readonly distanceMs?: number;
  /** Members of each zone that are bridges from the start. Default 2. */
  readonly bridges?: number;
}

interface Packet {
  readonly from: Member;
  readonly to: Member;
  readonly bytes: Uint8Array;
  readonly at: number;
}

export class Zones {
  readonly members: Member[] = [];
  now = 0;
  /** Packets and bytes sent between zones. */
  readonly between = { packets: 0, bytes: 0 };
  readonly #options: ZonesOptions;
  readonly #rng: Rng;
  readonly #cut = new Set<string>();
  #transit: Packet[] = [];

  /** @param zones number of members by zone. They are named m0, m1 … in each zone */
  constructor(zones: Readonly<Record<string, number>>, options: ZonesOptions = {}) {
    this.#options = options;
    this.#rng = new Rng(options.seed ?? 1);
    for (const [zone, count] of Object.entries(zones)) {
      for (let i = 0; i < count; i++) {
        const state = { generation: 0, isUp: false, isBridge: i < (options.bridges ?? 2), isReady: false };
        this.members.push({
          name: `m${i}.${zone}`,
          zone,
          received: [],
          published: new Set<number>(),
          refused: [],
          ...state,
        } as unknown as Member);
      }
    }
    for (const member of this.members) this.start(member);
  }

  /** Members of a zone, the first bridges first. */
  in(zone: string): Member[] {
    return this.members.filter((member) => member.zone === zone);
  }

  start(member: Member): void {
    const { seed: _, loss: __, distanceMs: ___, bridges: ____, ...settings } = this.#options;
    member.generation++;
    member.isUp = true;
    member.isReady = false;
    member.published.clear();
    const names = (found: Member[]) => found.filter((other) => other !== member).map(({ name }) => name);
    const mates = () => this.in(member.zone).filter((other) => this.#reaches(member, other));
    const peers = {
      name: member.name,
      living: () => names(mates()),
      isAlive: (name: string) => mates().some((other) => other.name === name),
      others: {
        bridges: () =>
          names(this.members.filter((other) => other.zone !== member.zone && this.#reaches(member, other))),
      },
    };
    const rng = this.#rng.fork(`${member.name} ${member.generation}`);
    member.machine = new Channels(peers, rng, member.generation, 1300, settings);
    if (member.isBridge) member.machine.setBridge(true, this.now);
    for (const other of this.members) this.#inform(other, member, true);
  }

  /** Ends a process. The other members notice it at once. */
  stop(...members: Member[]): void {
    for (const member of members) {
      for (const other of this.members) this.#inform(other, member, false);
      member.isUp = false;
    }
  }

  /** Makes a member a bridge, or ends that. */
  setBridge(member: Member, isBridge: boolean): void {
    if (!isBridge) for (const other of this.members) if (other.zone !== member.zone) this.#inform(other, member, false);
    member.isBridge = isBridge;
    member.machine.setBridge(isBridge, this.now);
    if (!isBridge) return;
    for (const other of this.members) {
      if (other.zone === member.zone) continue;
      this.#inform(other, member, true);
      this.#inform(member, other, true);
    }
  }

  /** Cuts the connections of these zones to all others, and mends all other connections. */
  cut(...zones: string[]): void {
    const pairs = this.members.flatMap((a) => this.members.map((b) => [a, b] as const));
    const before = pairs.filter(([a, b]) => a.zone !== b.zone && this.#reaches(a, b));
    this.#cut.clear();
    for (const zone of zones) this.#cut.add(zone);
    for (const [a, b] of before) if (!this.#reaches(a, b)) a.machine.onBridge(b.name, false, this.now);
    const known = new Set(before.map(([a, b]) => `${a.name} ${b.name}`));
    for (const [a, b] of pairs) if (!known.has(`${a.name} ${b.name}`)) this.#inform(a, b, true, true);
  }

  run(ms: number): void {
    const end = this.now + ms;
    while (this.now < end) {
      const arrived = this.#transit.filter(({ at }) => at <= this.now);
      if (arrived.length > 0) this.#transit = this.#transit.filter(({ at }) => at > this.now);
      for (const { from, to, bytes } of arrived) {
        if (this.#reaches(from, to)) to.machine.handlePacket(from.name, bytes, this.now);
      }
      let next = end;
      for (const member of this.members) {
        if (!member.isUp) continue;
        this.#drive(member);
        next = Math.min(next, member.machine.nextDeadline());
      }
      for (const { at } of this.#transit) next = Math.min(next, at);
      this.now = Math.min(end, Math.max(this.now + 1, Math.ceil(next)));
    }
  }

  #drive(member: Member): void {
    const { machine } = member;
    if (machine.nextDeadline() <= this.now) machine.handleTimeout(this.now);
    for (let packet = machine.pollPacket(); packet; packet = machine.pollPacket()) this.#send(member, packet);
    if (machine.nextDeadline() <= this.now) machine.handleTimeout(this.now);
    if (machine.nextDeadline() <= this.now) throw new Error(`${member.name} is busy at ${this.now}`);
    for (let event = machine.pollEvent(); event; event = machine.pollEvent()) {
      if (event.type === "channel-message") member.received.push(event);
      else if (event.type === "channel-published") member.published.add(event.id);
      else if (event.type === "channel-refused") member.refused.push(...event.ids);
      else member.isReady = true;
    }
  }

  #send(from: Member, packet: { readonly to: string; readonly bytes: Uint8Array }): void {
    const { loss = 0, distanceMs = 40 } = this.#options;
    const to = this.members.find(({ name }) => name === packet.to);
    if (!to) throw new Error(`${from.name} sends to ${packet.to}, which is not a member`);
    const isFar = from.zone !== to.zone;
    if (isFar) {
      this.between.packets++;
      this.between.bytes += packet.bytes.length;
    }
    if (!this.#reaches(from, to) || this.#rng.float() < loss) return;
    this.#transit.push({ from, to, bytes: packet.bytes, at: this.now + (isFar ? distanceMs : 1) });
  }

  #reaches(a: Member, b: Member): boolean {
    if (!a.isUp || !b.isUp) return false;
    return a.zone === b.zone || (a.isBridge && b.isBridge && !this.#cut.has(a.zone) && !this.#cut.has(b.zone));
  }

  #inform(member: Member, about: Member, isAlive: boolean, onlyBridges = false): void {
    if (member === about || !this.#reaches(member, about)) return;
    if (onlyBridges && member.zone === about.zone) return;
    if (member.zone !== about.zone) member.machine.onBridge(about.name, isAlive, this.now);
    else if (isAlive) member.machine.onPeer(about.name, this.now);
    else member.machine.onPeerGone(about.name, false, this.now);
  }
}
