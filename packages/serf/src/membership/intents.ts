/**
 * Join and leave intents as messages: reads, checks and rebroadcasts the intents of other members, and broadcasts this node's.
 * `membership.ts` decides what an intent changes.
 */
import { isOtherProcess, processIdIn, type Swim } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { type Broadcasts, Queue } from "../model/broadcasts.ts";
import { readJoin, readLeave } from "../model/decode.ts";
import { encodeJoin, encodeLeave } from "../model/encode.ts";
import { isName, SerfType } from "../model/messages.ts";
import type { SerfDropReason } from "../model/types.ts";
import type { Membership } from "./membership.ts";

export class Intents {
  readonly #swim: Swim;
  readonly #membership: Membership;
  readonly #broadcasts: Broadcasts;

  constructor(swim: Swim, membership: Membership, broadcasts: Broadcasts) {
    this.#swim = swim;
    this.#membership = membership;
    this.#broadcasts = broadcasts;
  }

  /** Handles a gossiped intent, type byte first. Returns the reason if it was refused. */
  handleMessage(message: Uint8Array, now: number): SerfDropReason | undefined {
    const reader = new Reader(message, 1);
    const leave = message[0] === SerfType.leave ? readLeave(reader) : undefined;
    const intent = leave ?? readJoin(reader);
    const membership = this.#membership;
    if (!reader.ok) return "serf-malformed";
    if (!isName(intent.node)) return "serf-name";
    if (!membership.accepts(intent.node, intent.lTime, now)) return "serf-ltime";
    // This node refutes the intent of its predecessor, which other members have applied.
    if (leave && leave.node !== this.#swim.name && isOtherProcess(this.#swim.member(leave.node)?.vsn, leave.processId))
      return undefined;
    const isNew = leave
      ? membership.applyLeave(leave.node, leave.lTime, leave.prune, now)
      : membership.applyJoin(intent.node, intent.lTime, now);
    if (isNew) this.#broadcasts.forward(message, Queue.intents, now);
    return undefined;
  }

  /** Broadcasts that this node has joined. */
  broadcastJoin(now: number): void {
    const lTime = this.#membership.stampJoin(now);
    this.#broadcasts.send(encodeJoin({ lTime, node: this.#swim.name }), Queue.intents, now);
  }

  /** Applies a new leave intent about any member to this node's table, and returns it encoded for broadcast. */
  declareLeft(name: string, prune: boolean, now: number): Uint8Array {
    const lTime = prune ? this.#membership.stampPrune(name) : this.#membership.stampLeave();
    this.#membership.applyOwnLeave(name, lTime, prune, now);
    const processId = name === this.#swim.name ? processIdIn(this.#swim.member(name)?.vsn) : undefined;
    return encodeLeave({ lTime, node: name, prune, processId });
  }
}
