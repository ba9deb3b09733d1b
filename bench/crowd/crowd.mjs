// @ts-check
/** Plays thousands of members for one real member, the guest. The guest gets one ping a second, and two copies of each rumour. */
import { hash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { MemberList } from "../../packages/core/dist/context/member-list.js";
import {
  digestType,
  emptyBytes,
  formatEndpoint,
  MemberState,
  MessageType,
  Rng,
  withProcessId,
} from "../../packages/core/dist/index.js";
import { aliveOf, deadOf } from "../../packages/core/dist/model/member.js";
import { freshCoordinate } from "../../packages/serf/dist/coordinates/coordinate.js";
import { encodeCoordinate } from "../../packages/serf/dist/coordinates/coordinate-codec.js";
import { encodeJoin, encodeLeave, encodeState } from "../../packages/serf/dist/model/encode.js";
import { encodeTags } from "../../packages/serf/dist/model/tags.js";
import { Door, exchange } from "./doors.mjs";
import { Extensions, processIdOf } from "./extensions.mjs";

/** @import { Alive, Member, PacketMessage, Ping, PushPullNode, StreamMessage } from "@hearsay/core" */

export const GUEST = "guest";
const MAX_DOORS = 1024;
const DEATHS_PER_PACKET = 12;
/** The digest in acks lags behind the list by up to this time, like the digest of a peer that gossip has yet to reach: ms. */
const DIGEST_MS = 200;
const roles = ["web", "api", "worker", "cache"];
const serfVersions = Uint8Array.of(1, 5, 2, 2, 5, 5);
const coordinate = encodeCoordinate(freshCoordinate());

const user = (/** @type {Uint8Array} */ payload) => ({ type: MessageType.user, payload });

/** A name of about 32 bytes and four tags, as on a cloud's machines. @param {number} serial */
function identityOf(serial) {
  const id = hash("sha256", `${serial}`);
  const role = `${roles[serial % roles.length]}`;
  const tags = { role, az: `eu-west-1${"abc"[serial % 3]}`, version: "2.14.3", instance: `i-${id.slice(-17)}` };
  return { name: `${role}-${id.slice(0, 10)}.eu-west.internal`, tags };
}

/** @template T
 *  @param {readonly T[]} list
 *  @param {number} index */
const cyclic = (list, index) => /** @type {T} */ (list[index % list.length]);

export class Crowd {
  /** @type {{ member: Member, door: Door }[]} */
  #living = [];
  /** @type {Door[]} */
  #doors = [];
  /** All members, with the guest. */
  #list = new MemberList();
  /** Serf's Lamport time of each member's status.
   *  @type {Map<string, number>} */
  #statusLTimes = new Map();
  #lTime = 1;
  #rng = new Rng(1);
  #hs;
  #extensions;
  #ackPayload = coordinate;
  /** @type {NodeJS.Timeout[]} */
  #timers = [];

  /** @param {string} [hs] the members' capability tag. Without it they are Serf agents */
  constructor(hs) {
    this.#hs = hs;
    this.#extensions = hs ? new Extensions(identityOf(0).name) : undefined;
  }

  /** @param {number} size */
  async open(size) {
    while (this.#doors.length < Math.min(size / 2, MAX_DOORS)) await this.#openDoor();
    while (this.#living.length < size) this.#add();
    this.#timers.push(setInterval(() => this.#ping(), 1000));
    if (this.#hs) this.#timers.push(setInterval(() => this.#renewDigest(), DIGEST_MS));
  }

  close() {
    for (const timer of this.#timers) clearInterval(timer);
    for (const door of this.#doors) door.close();
  }

  get seed() {
    return formatEndpoint(cyclic(this.#doors, 0).endpoint);
  }

  /** The number of living members, with the guest. */
  get aliveCount() {
    return this.#living.length + 1;
  }

  /** Returns the name of the new member. */
  join() {
    const member = this.#add();
    this.#gossip([aliveOf(member), user(encodeJoin({ lTime: this.#lTime, node: member.name }))]);
    return member.name;
  }

  leave() {
    const member = this.#remove(MemberState.left);
    this.#statusLTimes.set(member.name, ++this.#lTime);
    this.#gossip([user(encodeLeave({ lTime: this.#lTime, node: member.name, prune: false })), deadOf(member)]);
  }

  /** Announces a leave that never follows. The member's status changes without an event.
   *  @param {string} name */
  intendLeave(name) {
    this.#gossip([user(encodeLeave({ lTime: ++this.#lTime, node: name, prune: false }))]);
  }

  /** Sends the verdicts, about 1,200 a second. @param {number} count */
  async fail(count) {
    const judge = identityOf(0).name;
    const deaths = Array.from({ length: count }, () => deadOf(this.#remove(MemberState.dead), judge));
    while (deaths.length > 0) {
      this.#gossip(deaths.splice(0, DEATHS_PER_PACKET));
      await sleep(10);
    }
  }

  async pushPull() {
    const reply = this.#guest && (await exchange(this.#guest.endpoint, this.#wholeList()));
    if (reply?.type !== MessageType.pushPull) throw new Error("the guest has not answered a push/pull");
  }

  get #guest() {
    return this.#list.get(GUEST);
  }

  #add() {
    const serial = this.#statusLTimes.size;
    const { name, tags } = identityOf(serial);
    const door = cyclic(this.#doors, serial);
    const meta = encodeTags(this.#hs ? { ...tags, hs: this.#hs } : tags);
    const vsn = this.#hs ? withProcessId(serfVersions, processIdOf(name)) : serfVersions;
    const member = this.#list.describe({
      name,
      addr: door.addr,
      port: door.endpoint.port,
      meta,
      vsn,
      incarnation: 1,
      since: 0,
    });
    this.#list.add(member, this.#rng);
    this.#statusLTimes.set(name, ++this.#lTime);
    this.#living.push({ member, door });
    door.names.push(name);
    this.#extensions?.add(name, door);
    return member;
  }

  /** Removes a random member. The first member behind each door stays. @param {MemberState} state */
  #remove(state) {
    const place = this.#doors.length + this.#rng.below(this.#living.length - this.#doors.length);
    const { member, door } = cyclic(this.#living, place);
    this.#living.splice(place, 1);
    door.names.splice(door.names.indexOf(member.name), 1);
    this.#list.replace({ ...member, state });
    this.#extensions?.setPeer(member.name, door.endpoint, "dead");
    return member;
  }

  /** @returns {StreamMessage} */
  #wholeList(join = false) {
    const nodes = this.#list.all();
    const leftMembers = nodes.filter(({ state }) => state === MemberState.left).map(({ name }) => name);
    const clocks = { lTime: this.#lTime, eventLTime: 1, queryLTime: 1 };
    const userState = encodeState({ ...clocks, statusLTimes: this.#statusLTimes, leftMembers, events: [] });
    return { type: MessageType.pushPull, join, nodes, userState };
  }

  /** See `features/src/broadcast-tree/protocol/list-digests.ts`. The flags say that the list has settled. */
  #renewDigest() {
    const { aliveCount, checksum } = this.#list;
    const digest = Buffer.alloc(10, digestType);
    digest.writeUInt32BE(aliveCount, 1);
    digest.writeInt32BE(checksum, 5);
    const isUnchanged = digest.subarray(0, 9).equals(this.#ackPayload.subarray(0, 9));
    digest[9] = isUnchanged ? 3 : 0;
    this.#ackPayload = Buffer.concat([digest, coordinate]);
  }

  // Messages to the guest

  /** @param {Door} door
   *  @param {PacketMessage[]} messages */
  #send(door, messages) {
    if (this.#guest) door.send(this.#guest.endpoint, messages);
  }

  #anyMember() {
    return cyclic(this.#living, this.#rng.below(this.#living.length));
  }

  /** @param {PacketMessage[]} messages */
  #gossip(messages) {
    this.#send(this.#anyMember().door, messages);
    this.#send(this.#anyMember().door, messages);
  }

  #ping() {
    const { member, door } = this.#anyMember();
    const source = { sourceAddr: member.addr, sourcePort: member.port, sourceNode: member.name };
    this.#send(door, [{ type: MessageType.ping, seqNo: 1, node: GUEST, ...source }]);
  }

  // Messages from the guest

  async #openDoor() {
    const door = new Door(this.#doors.length);
    this.#doors.push(door);
    await door.open(
      {
        onPing: (ping) => {
          const ack = this.#ackFor(ping);
          if (ack) this.#send(door, [ack]);
        },
        onAlive: (claim) => {
          if (claim.node === GUEST) this.#onGuest(claim);
        },
        onUser: ({ payload }) => {
          for (const answer of this.#extensions?.onPacket(door, payload) ?? []) this.#send(door, [answer]);
        },
      },
      (message) => this.#onStream(door, message),
    );
  }

  /** @param {Ping} ping */
  #ackFor({ node, seqNo }) {
    const isAlive = this.#list.get(node)?.state === MemberState.alive;
    return isAlive ? { type: MessageType.ack, seqNo, payload: this.#ackPayload } : undefined;
  }

  /** @param {Door} door
   *  @param {StreamMessage} message */
  async #onStream(door, message) {
    switch (message.type) {
      case MessageType.ping:
        return this.#ackFor(message);
      case MessageType.pushPull: {
        const reply = this.#wholeList(message.join);
        const guest = message.nodes.find(({ name }) => name === GUEST);
        if (guest) this.#onGuest(guest);
        return reply;
      }
      case MessageType.user:
        return this.#guest && this.#extensions?.onStream(door, message.payload, this.#guest.endpoint);
      default:
        return undefined;
    }
  }

  /** @param {Alive | PushPullNode} claim its bytes are valid only during the call */
  #onGuest({ incarnation, port, ...bytes }) {
    const known = this.#guest;
    if (known && incarnation < known.incarnation) return;
    const copy = (/** @type {Uint8Array | null} */ view) => Uint8Array.from(view ?? emptyBytes);
    const [addr, meta, vsn] = [copy(bytes.addr), copy(bytes.meta), copy(bytes.vsn)];
    const guest = this.#list.describe({ name: GUEST, addr, port, meta, vsn, incarnation, since: 0 });
    if (known) this.#list.replace(guest);
    else this.#list.add(guest, this.#rng);
    this.#extensions?.setPeer(GUEST, guest.endpoint, "alive");
  }
}
