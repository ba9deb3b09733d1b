/**
 * A member that may have a Socket.IO server, and the state of the link to it. `Presence` says whether a link is wanted.
 * `Peer.intake` says whether arriving calls are held back.
 */

import { FrameKind } from "../protocol/frames.ts";
import type { LoggedCall } from "./call-log.ts";
import { ANY_TIME, type HoldBack } from "./hold-back.ts";
import { Link, type LinkHost, type LinkListener, MAX_QUEUE_BYTES } from "./link.ts";
import { type Control, encode, type Hello, ItemKind, isUrgent, type Request, type RoomState } from "./messages.ts";

/** Pause before the second attempt to open a link, and before each further one: ms. */
const FIRST_RETRY_MS = 50;
const RETRY_MS = 1000;
/** For this long after its first refusal, a member may still be starting its server: ms. */
const STARTING_MS = 60_000;

/** The facts about a member that decide on its link. */
export interface Listing {
  readonly hasFailed: boolean;
  readonly refusesConnections: boolean;
}

export interface PeerEvents {
  /** @param before the server that the member had on its previous link */
  onUp(peer: Peer, before: Hello | undefined): void;
  /** The member has failed or left, or has no server. */
  onGone(peer: Peer): void;
  /** Requests a replay, if one is due. */
  resume(peer: Peer): void;
  onItem(peer: Peer, kind: number, text: string): void;
}

/** A peer's subscription to the calls of this server, on the present link. */
export class Subscription {
  /** False until the peer has asked for calls, and has got the logged ones. */
  isOpen = false;
  /** The last call before the subscription opened, and the calls that replays have sent since. */
  openedSeq = Number.POSITIVE_INFINITY;
  readonly replayed = new WeakSet<LoggedCall>();
  /**
   * The rooms that the peer has announced. Undefined: the peer gets all calls. `Routes` sets this when the link to a peer that routes by
   * rooms comes up, and unsets it for the rest of that link above `MAX_ROOMS` rooms.
   */
  rooms: Map<string, RoomState> | undefined;
  /** By room: the number of unconfirmed `socketsJoin` calls that may create it on the peer. */
  readonly expected = new Map<string, number>();
  /** The number of session moves, during which the peer gets all calls. */
  watches = 0;
  /** The last position that the peer was told, with the log's `totalBytes` and the time. */
  told = { seq: 0, bytes: 0, at: 0 };
  /** The last call after which the peer has answered a check of the link. */
  reachedSeq = 0;
  /**
   * Whether the reply to the peer's next `sync` waits for the peer's calls, so that their rooms are announced first. The peer's
   * `socketsJoin` sets this, and so does a link that comes up with a backlog. That `sync` clears it; an urgent `sync` does not count.
   */
  awaitsRooms = false;
}

export interface PeerContext extends LinkHost {
  readonly events: PeerEvents;
  /** Sends a request, so that a peer that still runs sends a frame. */
  check(peer: Peer): Promise<unknown>;
}

/**
 *     presence   meaning                                     next
 *     alive      the link is up, or is greeted at intervals  absent: a refusal, a goodbye or a leave. failed: the member list
 *     absent     the member has no server, or has left       alive: its hello, or `greetIfStarting`. failed: the member list
 *     failed     the member has failed                       alive: the member list, or `onUp`. absent: a refusal, or its removal
 *
 * `refusedAt` is the time at which the member first answered that it has no server. A link that comes up resets it.
 */
type Presence = { readonly is: "alive" | "absent"; readonly refusedAt: number | undefined } | { readonly is: "failed" };

export class Peer implements LinkListener {
  readonly name: string;
  readonly link: Link;
  /** The open requests by id. Each gets its reply, or undefined at the loss of the link, and then removes itself. */
  readonly requests = new Map<number, (reply?: unknown) => void>();
  /** The time of the first request after the peer's last frame. */
  askedAt: number | undefined;
  /** When a frame of the peer last arrived while a request was open, or a part of a frame at any time. */
  heardAt = Number.NEGATIVE_INFINITY;
  /** The member's latest entry in the member list. */
  listing: Listing = { hasFailed: false, refusesConnections: false };
  /** Whether the member has left while its link was up. The link is then half-closed. */
  hasLeft = false;
  /** When the link last went down, or the member was last awaited anew. */
  downSince: number;
  /** The peer's server on the present or last link. */
  hello: Hello | undefined;
  /** Replaced when the link goes down. */
  subscription = new Subscription();
  /** Whether the peer has not answered in time, and has sent no frame since. Joins do not wait for it. */
  isSilent = false;
  /** From this time on, this server may need calls that the peer has routed to others only. */
  unconfirmedSince = Number.NEGATIVE_INFINITY;
  /** The calls of the server of `hello` that wait for the time budget. They stay in the link's window. */
  backlog: { readonly bytes: number } | undefined;
  /** Set while the link is up or half-closed. */
  holdBack: HoldBack | undefined;
  readonly #context: PeerContext;
  #presence: Presence = { is: "alive", refusedAt: undefined };
  /** When the next hello is due, while the link is down. */
  #greetAt = 0;

  constructor(name: string, context: PeerContext) {
    this.name = name;
    this.#context = context;
    this.link = new Link(name, context, this);
    this.downSince = context.now();
  }

  get status(): Presence["is"] {
    return this.#presence.is;
  }

  /**
   *     intake     the peer's calls                     next
   *     down       none arrive, except a leaver's last  resuming: `PeerEvents.onUp`
   *     resuming   wait for a replay that fills a gap   live: the gap is filled. silent: `distrust`
   *     live       are never held back                  silent: `distrust`. resuming: `doubtAllCalls`
   *     silent     no frame has come since `distrust`   resuming: `onHeard`, because `distrust` has added a gap
   *
   * `onDown` leads from each state to `down`. A leaver stays `down`: `Peers` reads its frames until its connection closes, a handshake
   * arrives, or `LEAVER_MS` has passed, and then discards this object. A member that returns gets a new `Peer`.
   */
  get intake(): "down" | "silent" | "resuming" | "live" {
    if (!this.holdBack || this.hasLeft) return "down";
    return this.isSilent ? "silent" : this.holdBack.hasGap ? "resuming" : "live";
  }

  get backlogBytes(): number {
    return this.backlog?.bytes ?? 0;
  }

  /** @throws NodeError BAD_VALUE, VALUE_TOO_LARGE */
  tell(control: Control, maxBytes = MAX_QUEUE_BYTES / 2): void {
    if (this.link.isUp) this.link.send(ItemKind.control, encode(control, maxBytes), isUrgent(control));
  }

  reply(request: Request & { id: number }, value: unknown): void {
    const text = encode({ is: "reply", id: request.id, value }, MAX_QUEUE_BYTES / 2);
    this.link.send(ItemKind.control, text, isUrgent(request));
  }

  /** Follows the member's entry in the member list. */
  onListed(listing: Listing): void {
    this.listing = listing;
    if (listing.hasFailed) this.drop("failed");
    else if (this.#presence.is === "failed") {
      this.#presence = { is: "alive", refusedAt: undefined };
      this.downSince = this.#context.now();
      this.#greetAt = 0;
    }
    this.greetIfDue(this.#context.now());
  }

  /** The member has left while its link is up. Its last frames are still read. */
  halfClose(): void {
    this.hasLeft = true;
    this.link.halfClose();
  }

  /** Ends the link to a member that has failed or left, or that has no server. */
  drop(is: "absent" | "failed"): void {
    if (!this.hasLeft) this.link.reset();
    const before = this.#presence;
    if (before.is === is) return;
    this.#presence =
      is === "failed" ? { is } : { is, refusedAt: before.is === "failed" ? undefined : before.refusedAt };
    this.#context.events.onGone(this);
  }

  /** Opens the link if it is down. */
  greetIfDue(now: number): void {
    if (this.#presence.is !== "alive" || this.link.isActive || now < this.#greetAt) return;
    this.#greetAt = now + RETRY_MS;
    this.link.greet();
  }

  /** Greets the member again if it may have started a server since its refusal. That server's own hello may be held up. */
  greetIfStarting(now: number): void {
    const presence = this.#presence;
    if (presence.is !== "absent" || presence.refusedAt === undefined || now > presence.refusedAt + STARTING_MS) return;
    this.#presence = { ...presence, is: "alive" };
    this.downSince = now;
    this.link.greet();
  }

  /** To be called for each frame, before `read`. */
  onHeard(): void {
    this.askedAt = undefined;
    if (this.requests.size > 0) this.heardAt = this.#context.now();
    if (!this.isSilent) return;
    this.isSilent = false;
    this.#context.events.resume(this);
  }

  /** @throws if the frame is malformed */
  read(kind: number, body: Buffer): void {
    if (kind === FrameKind.hello) this.#onHello(body);
    else if (kind === FrameKind.absent) this.#onRefusal();
    else this.link.onData(body, kind === FrameKind.probe);
  }

  #onHello(body: Buffer): void {
    this.link.onHello(body);
    // A server that has begun after its member's refusal is awaited from its first hello on.
    if (this.#presence.is === "absent") this.#presence = { ...this.#presence, is: "alive" };
  }

  #onRefusal(): void {
    const presence = this.#presence;
    if (presence.is === "alive") this.#presence = { is: "alive", refusedAt: presence.refusedAt ?? this.#context.now() };
    this.drop("absent");
  }

  onUp(hello: Hello): void {
    const before = this.hello;
    this.hello = hello;
    this.#presence = { is: "alive", refusedAt: undefined };
    if (before?.id !== hello.id) this.unconfirmedSince = Number.NEGATIVE_INFINITY;
    this.#context.events.onUp(this, before);
  }

  onDown(): void {
    this.isSilent = false;
    if (!this.hasLeft) this.holdBack = undefined;
    this.subscription = new Subscription();
    this.downSince = this.#context.now();
    this.#greetAt = this.downSince + FIRST_RETRY_MS;
    for (const end of this.requests.values()) end();
  }

  onItem(kind: number, text: string): void {
    this.#context.events.onItem(this, kind, text);
  }

  /** Holds back the peer's calls from `since` on, until it has replayed those that it has skipped. */
  distrust(since: number): void {
    if (this.hasLeft) return;
    this.unconfirmedSince = Math.min(this.unconfirmedSince, since);
    this.holdBack?.addGap(since);
    if (!this.link.isUp || this.isSilent) return;
    this.isSilent = true;
    void this.#context.check(this);
  }

  /** Requests a replay, and holds back the peer's calls until then, because a session may lack calls of any age. */
  doubtAllCalls(): void {
    this.unconfirmedSince = Math.min(this.unconfirmedSince, this.#context.now());
    this.holdBack?.addGap(ANY_TIME);
    this.#context.events.resume(this);
  }
}
