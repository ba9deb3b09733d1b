/**
 * Adapter that lets the world drive replicated state, alone or together with the `Swim` machine that supplies its
 * members. Packets that begin with the state's type byte go to the state, all others to `Swim`.
 */
import {
  type Codec,
  type DropReason,
  type Endpoint,
  type Machine,
  type MemberStore,
  type StreamFailure,
  type StreamMessage,
  type StreamReply,
  type StreamRequest,
  type Swim,
  type SwimEvent,
  stateMessageType,
  type Transmit,
} from "@hearsay/core";
import type { StateEvent } from "@hearsay/features/state/protocol/model/types";
import type { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";

/** The part that has opened a stream. A stream's id is the part's own id times `kinds`, plus this value. */
const Kind = { swim: 0, ask: 1 } as const;
const kinds = 2;
/** Type of a user message on a stream, which carries the state's messages. */
const userStreamType = 8;

export interface StateMachineOptions {
  readonly codec: Codec;
  readonly state: ReplicatedState;
  /** Supplies the members. Without it, peers change only through `state.setPeer`. */
  readonly swim?: Swim | undefined;
  /** Wall-clock time at world time 0: ms since 1970. */
  readonly wallStartMs: number;
}

export class StateMachine implements Machine<StateEvent> {
  readonly codec: Codec;
  readonly state: ReplicatedState;
  readonly swim: Swim | undefined;
  /** Bytes that the state has written to streams. */
  streamBytes = 0;
  readonly #wallStartMs: number;

  constructor({ codec, state, swim, wallStartMs }: StateMachineOptions) {
    this.codec = codec;
    this.state = state;
    this.swim = swim;
    this.#wallStartMs = wallStartMs;
  }

  /** @param known members that `Swim` knows from the start */
  start(now: number, known?: MemberStore): void {
    this.state.start(now, this.#wallStartMs + now);
    this.swim?.start(now, known);
    this.#applySwimEvents(now);
  }

  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    if (bytes[0] === stateMessageType) {
      this.state.handlePacket(from, bytes, now);
      return;
    }
    this.swim?.handlePacket(from, bytes, now);
    this.#applySwimEvents(now);
  }

  handleTimeout(now: number): void {
    if (this.state.nextDeadline() <= now) this.state.handleTimeout(now);
    if (this.swim === undefined || this.swim.nextDeadline() > now) return;
    this.swim.handleTimeout(now);
    this.#applySwimEvents(now);
  }

  /** Only `Swim` is notified: the state repairs losses by its regular exchanges. */
  handleSendFailure(to: Endpoint, now: number): void {
    this.swim?.handleSendFailure(to, now);
    this.#applySwimEvents(now);
  }

  pollTransmit(out: Transmit): boolean {
    return this.swim?.pollTransmit(out) === true || this.state.pollTransmit(out);
  }

  pollEvent(): StateEvent | undefined {
    return this.state.pollEvent();
  }

  nextDeadline(): number {
    return Math.min(this.state.nextDeadline(), this.swim?.nextDeadline() ?? Number.POSITIVE_INFINITY);
  }

  latestDeadline(): number {
    return this.nextDeadline();
  }

  // Outgoing streams

  pollStream(): StreamRequest | undefined {
    return this.#pollSwim() ?? this.#pollAsk();
  }

  streamPayload(id: number, now: number): Uint8Array | undefined {
    const own = Math.floor(id / kinds);
    if (id % kinds === Kind.swim) return this.swim?.streamPayload(own, now);
    return this.#wrap(this.state.streamPayload(own, now), true);
  }

  handleStreamReply(id: number, message: StreamMessage, now: number): void {
    const own = Math.floor(id / kinds);
    if (id % kinds === Kind.swim) {
      this.swim?.handleStreamReply(own, message, now);
      this.#applySwimEvents(now);
    } else if (message.type === userStreamType) this.state.handleStreamReply(own, message.payload, now);
    else this.state.handleStreamEnd(own);
  }

  handleStreamEnd(id: number, reason: StreamFailure | undefined, now: number): void {
    const own = Math.floor(id / kinds);
    if (id % kinds === Kind.swim) {
      this.swim?.handleStreamEnd(own, reason, now);
      this.#applySwimEvents(now);
    } else this.state.handleStreamEnd(own);
  }

  // Incoming streams

  handleStreamRequest(from: Endpoint, message: StreamMessage, now: number): StreamReply {
    if (message.type === userStreamType)
      return { bytes: this.#wrap(this.state.handleStreamRequest(from, message.payload, now), false) };
    const reply = this.swim?.handleStreamRequest(from, message, now) ?? { bytes: undefined };
    this.#applySwimEvents(now);
    return reply;
  }

  handleStreamRequestError(from: Endpoint, reason: DropReason, now: number): StreamReply {
    return this.swim?.handleStreamRequestError(from, reason, now) ?? { bytes: undefined };
  }

  // Internals

  #pollSwim(): StreamRequest | undefined {
    const request = this.swim?.pollStream();
    return request && { ...request, id: request.id * kinds + Kind.swim };
  }

  #pollAsk(): StreamRequest | undefined {
    const request = this.state.pollStream();
    if (request === undefined) return undefined;
    return { ...request, id: request.id * kinds + Kind.ask, kind: "user", reply: true };
  }

  #wrap(payload: Uint8Array | undefined, initiator: boolean): Uint8Array | undefined {
    if (payload === undefined) return undefined;
    const wrapped = this.codec.encodeStream({ type: userStreamType, payload }, initiator);
    this.streamBytes += wrapped.length;
    return wrapped;
  }

  /** Passes membership changes from `Swim` to the state. */
  #applySwimEvents(now: number): void {
    if (this.swim === undefined) return;
    for (let event = this.swim.pollEvent(); event !== undefined; event = this.swim.pollEvent())
      this.#applySwimEvent(event, now);
  }

  #applySwimEvent(event: SwimEvent, now: number): void {
    if (event.type === "member-join" || event.type === "member-update") {
      this.state.setPeer(event.member.name, event.member.endpoint, "alive", now);
    } else if (event.type === "member-leave") {
      this.state.setPeer(event.member.name, event.member.endpoint, "dead", now);
    }
  }
}
