/**
 * The members with which this node exchanges messages about all zones: those of its own zone, and on a bridge also those of the upper
 * pool. A protocol in which every member passes on what it has received reaches all zones by these links. A bridge is then an ordinary
 * member with more peers, and its failure only removes links.
 *
 *     0xf0   kind 3, u8   message of the protocol, its type byte first
 *
 * Members have the names of the upper pool here, `name.zone`. A second instance is limited to the zones of one region:
 *
 *     0xf0   kind 5, u8   hash of the region's name, u32   message of the protocol
 *
 * While the members of a zone get another region one after another, the hash keeps the data of the two regions apart.
 */
import { levelsMessageType, type Zone } from "@hearsay/core";
import { capabilitiesOf } from "@hearsay/mesh/capabilities";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/capable-peers";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { SerfMember } from "@hearsay/serf";
import { utf8Length } from "@hearsay/wire";
import { messageKind } from "./messages.ts";
import { upperName, zoneOf } from "./names.ts";
import { scoreOf } from "./ranking.ts";
import type { LevelsHost } from "./types.ts";

/** A protocol over all zones. */
export interface LinkProtocol {
  /** A member was added, removed, or has changed: `Links.peers` has its present state. */
  onPeer(name: string, now: number): void;
  /** Handles a message, type byte first. `message` is borrowed. */
  onMessage(from: CapablePeer, message: Uint8Array, now: number): void;
  /** Handles a message on a stream. Returns the reply, if any. */
  onRequest?(from: CapablePeer, message: Uint8Array, now: number): Uint8Array | undefined;
  /** Handles the reply to the request with this number. Undefined: there is none. */
  onReply?(id: number, message: Uint8Array | undefined, now: number): void;
  handleTimeout(now: number): void;
  nextDeadline(): number;
}

export interface LinksOptions {
  readonly zone: string;
  /** Name of this node in the upper pool. */
  readonly name: string;
  readonly host: LevelsHost;
  /** Only members of this region. Undefined: those of all zones. */
  readonly region?: string | undefined;
  /** Number of living bridges of this zone, if this node is one. */
  bridges(): number;
  /** Returns the protocol of a message, and starts it if this is its first message. Undefined: it is unknown. */
  protocolOf(messageType: number, now: number): LinkProtocol | undefined;
}

type Level = "lower" | "upper";

/** Bytes by which the envelope and the framing in the upper pool may be longer, apart from the name of the zone. */
const reservedBytes = 16;

export class Links {
  readonly peers = new CapablePeers();
  /** For the choice of random peers. */
  readonly zone: Zone;
  /** Largest message for `send`: bytes. */
  readonly maxBytes: number;
  readonly #options: LinksOptions;
  /** The first bytes of each message. */
  readonly #head: Uint8Array;
  readonly #protocols = new Set<LinkProtocol>();
  /** Living peers in other zones. */
  #outside = 0;
  #version = 0;
  /** Open requests: the protocol and its number, by pool and the number there. */
  readonly #requests = new Map<string, { readonly protocol: LinkProtocol; readonly id: number }>();
  /** Replies to requests. They are sent in a later call, because the machine still handles the request. */
  #answers: { readonly level: Level; readonly id: number; readonly body: Uint8Array | undefined }[] = [];
  #answerAt = Number.POSITIVE_INFINITY;

  constructor(options: LinksOptions) {
    this.#options = options;
    const { host, zone, region } = options;
    this.#head = headFor(region);
    this.maxBytes = host.lower.maxExtensionBytes - this.#head.length - utf8Length(zone) - reservedBytes;
    const links = this;
    this.zone = {
      get outside() {
        return links.#outside;
      },
      get version() {
        return links.#version;
      },
      get bridges() {
        return Math.max(1, options.bridges());
      },
      has: (name) => zoneOf(name) === zone,
    };
    for (const { name } of host.lower.serf.members()) this.#review(upperName(name, zone));
    for (const { name } of host.upper?.serf.members() ?? []) this.#review(name);
  }

  /** Starts to pass peers and timeouts to a protocol. */
  add(protocol: LinkProtocol, now: number): void {
    this.#protocols.add(protocol);
    for (const name of this.peers.names()) protocol.onPeer(name, now);
  }

  /** To be called after each event about a member of one of the two pools. */
  onMember(level: Level, name: string, now: number): void {
    this.#update(level === "upper" ? name : upperName(name, this.#options.zone), now);
  }

  /** To be called when the machine of the upper pool has started or ended. */
  onUpperChanged(now: number): void {
    // Their numbers belong to the former machine.
    this.#answers = this.#answers.filter(({ level }) => level === "lower");
    for (const key of this.#requests.keys())
      if (key.startsWith("upper")) this.onReply("upper", Number(key.slice("upper ".length)), undefined, now);
    for (const { name } of this.#options.host.upper?.serf.members() ?? []) this.#update(name, now);
    for (const name of [...this.peers.names()]) this.#update(name, now);
  }

  /** Handles a message of this kind. Returns false if its sender or its protocol is unknown. One of another region is ignored. */
  onMessage(level: Level, from: string, message: Uint8Array, now: number): boolean {
    const body = this.#bodyOf(message);
    if (body === undefined) return true;
    const peer = this.#sender(level, from);
    const protocol = this.#options.protocolOf(body[0] ?? 0, now);
    if (peer && protocol) protocol.onMessage(peer, body, now);
    return peer !== undefined && protocol !== undefined;
  }

  /** Handles a message on a stream, with the number for the reply. */
  onRequest(level: Level, id: number, from: string, message: Uint8Array, now: number): void {
    const peer = this.#sender(level, from);
    const body = this.#bodyOf(message);
    const protocol = body && this.#options.protocolOf(body[0] ?? 0, now);
    const reply = peer && protocol?.onRequest?.(peer, body!, now);
    this.#answers.push({ level, id, body: reply && this.#framed(reply) });
    this.#answerAt = now;
  }

  /** Handles the reply on a stream. Undefined: there is none. */
  onReply(level: Level, id: number, message: Uint8Array | undefined, now: number): void {
    const key = `${level} ${id}`;
    const request = this.#requests.get(key);
    this.#requests.delete(key);
    request?.protocol.onReply?.(request.id, message && this.#bodyOf(message), now);
  }

  /** Sends a message by packet. It is copied. */
  send(to: string, message: Uint8Array): void {
    const place = this.#placeOf(to);
    if (place === undefined) return;
    const { machine, name } = place;
    const frame = this.#framed(message);
    this.#options.host.run(machine, (now) => machine.sendToMembers([name], frame, now));
  }

  /**
   * Sends a message of any size on a stream. `LinkProtocol.onReply` follows with this number. Returns false if the member is unknown.
   * @param timeoutMs time limit for connecting, and again for the reply
   */
  request(protocol: LinkProtocol, id: number, to: string, message: Uint8Array, timeoutMs: number): boolean {
    const place = this.#placeOf(to);
    if (place === undefined) return false;
    const { machine, level, name } = place;
    return this.#options.host.run(machine, (now) => {
      const sent = machine.requestLevels(name, this.#framed(message), timeoutMs, now);
      if (sent !== undefined) this.#requests.set(`${level} ${sent}`, { protocol, id });
      return sent !== undefined;
    });
  }

  /** Whether this node is a bridge. */
  get isBridge(): boolean {
    return this.#options.host.upper !== undefined;
  }

  /** Whether a member is a living bridge. Unknown to nodes that are none. */
  isInUpper(name: string): boolean {
    return isLiving(this.#options.host.upper?.serf.member(name));
  }

  /** Whether a living member is not about to leave. */
  isStaying(name: string): boolean {
    const place = this.#placeOf(name);
    return place?.machine.serf.member(place.name)?.status === "alive";
  }

  handleTimeout(now: number): void {
    const answers = this.#answers;
    this.#answers = [];
    this.#answerAt = Number.POSITIVE_INFINITY;
    for (const { level, id, body } of answers) {
      const machine = this.#options.host[level];
      if (machine) this.#options.host.run(machine, (at) => machine.answerLevels(id, body, at));
    }
    for (const protocol of this.#protocols) if (now >= protocol.nextDeadline()) protocol.handleTimeout(now);
  }

  nextDeadline(): number {
    let deadline = this.#answerAt;
    for (const protocol of this.#protocols) deadline = Math.min(deadline, protocol.nextDeadline());
    return deadline;
  }

  #sender(level: Level, from: string): CapablePeer | undefined {
    return this.peers.find(level === "upper" ? from : upperName(from, this.#options.zone));
  }

  #update(name: string, now: number): void {
    if (this.#review(name)) for (const protocol of this.#protocols) protocol.onPeer(name, now);
  }

  /** Takes over the present state of a member. Returns whether it has changed. */
  #review(name: string): boolean {
    if (name === this.#options.name) return false;
    const place = this.#placeOf(name);
    const member = place?.machine.serf.member(place.name);
    const { region } = this.#options;
    const isListed = region === undefined || place?.level === "lower" || member?.tags.region === region;
    const can = member && isListed ? capabilitiesOf(member.tags) : "";
    const wasOutside = this.#isOutside(name);
    // The machines of the protocols return the endpoint with each packet. The pool is chosen when the packet is sent.
    const isChanged =
      can === ""
        ? this.peers.delete(name)
        : this.peers.set({ name, endpoint: { address: name, port: 0 }, can, alive: isLiving(member) });
    this.#outside += Number(this.#isOutside(name)) - Number(wasOutside);
    if (isChanged) this.#version++;
    return isChanged;
  }

  #framed(message: Uint8Array): Uint8Array {
    const frame = new Uint8Array(this.#head.length + message.length);
    frame.set(this.#head);
    frame.set(message, this.#head.length);
    return frame;
  }

  /** The message of the protocol. Undefined: it is of another kind or region. */
  #bodyOf(message: Uint8Array): Uint8Array | undefined {
    return this.#head.every((byte, i) => message[i] === byte) ? message.subarray(this.#head.length) : undefined;
  }

  #isOutside(name: string): boolean {
    return this.peers.find(name)?.alive === true && !this.zone.has(name);
  }

  /** The pool by which this node reaches a member, and the member's name there. Undefined if neither pool has it. */
  #placeOf(name: string): { readonly machine: ExtendedSerf; readonly level: Level; readonly name: string } | undefined {
    const { host, zone } = this.#options;
    const { lower, upper } = host;
    const inUpper = upper?.serf.member(name);
    if (zoneOf(name) === zone) {
      const own = name.slice(0, -1 - zone.length);
      const inLower = lower.serf.member(own);
      // Another bridge of this zone is in both pools.
      if (inLower && (isLiving(inLower) || !isLiving(inUpper))) return { machine: lower, level: "lower", name: own };
    }
    return inUpper && { machine: upper!, level: "upper", name };
  }
}

function headFor(region: string | undefined): Uint8Array {
  if (region === undefined) return Uint8Array.of(levelsMessageType, messageKind.link);
  const hash = scoreOf(region, 0);
  return Uint8Array.of(levelsMessageType, messageKind.regionLink, hash >>> 24, hash >>> 16, hash >>> 8, hash);
}

function isLiving(member: SerfMember | undefined): boolean {
  return member?.status === "alive" || member?.status === "leaving";
}
