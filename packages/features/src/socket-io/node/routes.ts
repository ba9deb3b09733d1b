/** The routing by rooms: announces this server's rooms, keeps the other servers' rooms, and selects the servers for a call. */

import { createHash } from "node:crypto";
import { KEEP_MS } from "./call-log.ts";
import { type Call, malformed, type RoomState } from "./messages.ts";
import type { Peer } from "./peer.ts";
import type { Peers } from "./peers.ts";

/** Most rooms that are kept for one peer. A peer with more gets all calls. */
const MAX_ROOMS = 1_000_000;
/** Longer keys are replaced by their hash: characters. */
const MAX_KEY_LENGTH = 100;
const KEYS_PER_MESSAGE = 5000;
/** The key of an id that Socket.IO has generated. Other ids are announced, so that a replay can omit all other unannounced names. */
const USUAL_ID = /[,#][\w-]{20}$/;

/** A name that clients of this server have joined, or have as their id. */
interface Room {
  members: number;
  ids: number;
  /** Whether the session with this id was sent to another server, where its client may be connected. */
  isSent?: boolean;
  /** Undefined: the name is not announced. */
  state: RoomState | undefined;
  /** Set until the peers have confirmed the announcement, or count as silent. */
  confirmation: Promise<void> | undefined;
}

/** Socket.IO accepts any value as a room. Objects share one key, because their conversion to a string can throw. */
function keyOf(nsp: string, room: unknown): string {
  const key = `${nsp},${isObject(room) ? "[object Object]" : String(room)}`;
  return key.length > MAX_KEY_LENGTH ? createHash("sha256").update(key).digest("base64") : key;
}

function isObject(room: unknown): boolean {
  return typeof room === "object" && room !== null;
}

/** The keys of a call's rooms. Undefined if any server may need the call: with `toJSON`, an object arrives as any name. */
export function keysOf({ nsp, rooms }: Call): string[] | undefined {
  return rooms.length === 0 || rooms.some(isObject) ? undefined : rooms.map((room) => keyOf(nsp, room));
}

/** The keys of the rooms that a `socketsJoin` adds. */
export function joinsOf({ nsp, argument }: Call): string[] {
  return (argument as unknown[]).map((room) => keyOf(nsp, room));
}

export class Routes {
  readonly #peers: Peers;
  readonly #rooms = new Map<string, Room>();
  /** The rooms in the state "new" that no round is confirming. */
  readonly #unconfirmed = new Set<string>();
  /** The round that confirms the announcements of the present task. */
  #round: Promise<void> | undefined;

  constructor(peers: Peers) {
    this.#peers = peers;
  }

  /** Counts a client in a room. The promise resolves when the calls of all servers for that room arrive. */
  add(nsp: string, name: string, isOwnId: boolean): Promise<void> | undefined {
    const key = keyOf(nsp, name);
    const room = this.#rooms.get(key) ?? { members: 0, ids: 0, state: undefined, confirmation: undefined };
    this.#rooms.set(key, room);
    room[isOwnId ? "ids" : "members"]++;
    const wasAnnounced = room.state !== undefined;
    if (room.ids > 0) {
      if (room.members > 0 || !USUAL_ID.test(key) || this.#statesOnPeers(key).length > 0)
        this.#announce(key, room, "id");
    } else if (!wasAnnounced) {
      this.#announce(key, room, "new");
      this.#unconfirmed.add(key);
    }
    if (!wasAnnounced && room.state) {
      const round = this.#nextRound();
      room.confirmation = round;
      void round.then(() => room.confirmation === round && (room.confirmation = undefined));
    }
    return room.confirmation;
  }

  /** For a client that joins a room again. */
  confirmation(nsp: string, name: string): Promise<void> | undefined {
    return this.#rooms.get(keyOf(nsp, name))?.confirmation;
  }

  remove(nsp: string, name: string, isOwnId: boolean): void {
    const key = keyOf(nsp, name);
    const room = this.#rooms.get(key);
    if (!room) return;
    room[isOwnId ? "ids" : "members"]--;
    if (room.ids + room.members > 0) return;
    this.#rooms.delete(key);
    this.#unconfirmed.delete(key);
    this.#announce(key, room, undefined);
  }

  setSent(nsp: string, id: string, isSent: boolean): void {
    const room = this.#rooms.get(keyOf(nsp, id));
    if (room) room.isSent = isSent;
  }

  /** The peers that need a call for these keys. Undefined: all. */
  select(keys: readonly string[] | undefined): Peer[] | undefined {
    if (!keys?.every((key) => this.#isRouted(key))) return undefined;
    const selected: Peer[] = [];
    for (const peer of this.#peers.all.values()) {
      const { isOpen, watches } = peer.subscription;
      if (peer.status !== "absent" && (!isOpen || watches > 0 || hasRoom(peer, keys))) selected.push(peer);
    }
    return selected;
  }

  /** Whether a peer needs a logged call, by its present rooms. */
  needs(peer: Peer, keys: readonly string[], isAddressed: boolean): boolean {
    const mayBeItsId = (key: string) => {
      const own = this.#rooms.get(key);
      return USUAL_ID.test(key) && (!own?.ids || own.isSent);
    };
    return hasRoom(peer, keys) || (isAddressed && keys.some(mayBeItsId));
  }

  /** Counts the rooms of a `socketsJoin` as rooms of the peer, until its announcements must have arrived. */
  async expect(peer: Peer, joins: readonly string[]): Promise<void> {
    const { expected } = peer.subscription;
    for (const key of joins) expected.set(key, (expected.get(key) ?? 0) + 1);
    await this.#peers.request(peer, { is: "sync" }, KEEP_MS);
    for (const key of joins) {
      if (expected.get(key)! > 1) expected.set(key, expected.get(key)! - 1);
      else expected.delete(key);
    }
  }

  /** Sends all announcements on a new link. */
  onUp(peer: Peer): void {
    if (!peer.hello?.routesByRooms) return;
    peer.subscription.rooms = new Map();
    const keys: Record<RoomState, string[]> = { new: [], firm: [], id: [] };
    for (const [key, { state }] of this.#rooms) if (state) keys[state].push(key);
    for (const state of ["new", "firm", "id"] as const) tellRooms(peer, keys[state], state);
  }

  onRooms({ subscription }: Peer, keys: readonly string[], state: RoomState | undefined): void {
    const isValid = (key: unknown) => typeof key === "string" && key.length <= MAX_KEY_LENGTH;
    if (!keys.every(isValid) || ![undefined, "new", "firm", "id"].includes(state)) throw malformed();
    for (const key of keys) {
      if (state) subscription.rooms?.set(key, state);
      else subscription.rooms?.delete(key);
      const room = this.#rooms.get(key);
      if (state && room && room.ids > 0) this.#announce(key, room, "id");
    }
    if ((subscription.rooms?.size ?? 0) > MAX_ROOMS) subscription.rooms = undefined;
  }

  /** Confirms the rooms that a silent peer has left in the state "new". Called at intervals. */
  review(): void {
    if (this.#unconfirmed.size > 0 && this.#areAllLive()) void this.#nextRound();
  }

  #areAllLive(): boolean {
    return this.#routingPeers().every(({ status, link, isSilent }) => status !== "alive" || (link.isUp && !isSilent));
  }

  /** Whether the announcements name all servers that have clients for this name. */
  #isRouted(key: string): boolean {
    const own = this.#rooms.get(key);
    if (own && own.ids > 0) return !own.isSent;
    let isFirm = own?.state === "firm";
    for (const { subscription } of this.#peers.all.values()) {
      const state = subscription.rooms?.get(key);
      if (state === "id") return false;
      isFirm ||= state === "firm";
    }
    return isFirm && own?.state !== "id";
  }

  #statesOnPeers(key: string): RoomState[] {
    const states: RoomState[] = [];
    for (const { subscription } of this.#peers.all.values()) {
      const state = subscription.rooms?.get(key);
      if (state) states.push(state);
    }
    return states;
  }

  #routingPeers(): Peer[] {
    return [...this.#peers.all.values()].filter(
      ({ status, link, hello }) => status !== "absent" && (!link.isUp || hello?.routesByRooms),
    );
  }

  #announce(key: string, room: Room, state: RoomState | undefined): void {
    if (room.state === state) return;
    room.state = state;
    for (const peer of this.#routingPeers()) tellRooms(peer, [key], state);
  }

  #nextRound(): Promise<void> {
    this.#round ??= this.#confirm(this.#peers.now());
    return this.#round;
  }

  /**
   * A peer's reply shows that it has the announcements, and follows its objection if a name is the id of one of its clients. A peer
   * without a reply has to replay its calls, so the join need not wait for it again.
   */
  async #confirm(since: number): Promise<void> {
    await undefined;
    this.#round = undefined;
    const rooms = this.#areAllLive() ? [...this.#unconfirmed].map((key) => [key, this.#rooms.get(key)!] as const) : [];
    if (rooms.length > 0) this.#unconfirmed.clear();
    const haveReplied = await Promise.all(
      this.#routingPeers().map(async (peer) => {
        if (!peer.isSilent && (await this.#peers.check(peer))) return true;
        peer.distrust(since);
        return peer.status !== "alive";
      }),
    );
    const isIncomplete = haveReplied.includes(false);
    const firm: string[] = [];
    for (const [key, room] of rooms) {
      if (this.#rooms.get(key) !== room || room.state !== "new") continue;
      if (isIncomplete) this.#unconfirmed.add(key);
      else if (!this.#statesOnPeers(key).includes("id")) {
        room.state = "firm";
        firm.push(key);
      }
    }
    for (const peer of this.#routingPeers()) tellRooms(peer, firm, "firm");
  }
}

function hasRoom({ subscription: { rooms, expected } }: Peer, keys: readonly string[]): boolean {
  return !rooms || keys.some((key) => rooms.has(key) || expected.has(key));
}

function tellRooms(peer: Peer, keys: readonly string[], state: RoomState | undefined): void {
  for (let at = 0; at < keys.length; at += KEYS_PER_MESSAGE) {
    peer.tell({ is: "rooms", keys: keys.slice(at, at + KEYS_PER_MESSAGE), state });
  }
}
