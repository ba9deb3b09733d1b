/** The holder's side of a move of sessions, which `session-moves.ts` describes. */

import type { Exchange } from "./exchange.ts";
import { MiB, type Positions, type Report, type Request } from "./messages.ts";
import { type Origin, tellProgress } from "./origins.ts";
import type { Peer, Subscription } from "./peer.ts";
import { SILENCE_MS } from "./peers.ts";
import { type Release, SessionWriter } from "./session-codec.ts";
import type { Session, Sessions } from "./sessions.ts";

/** Most sessions in one move. */
export const BATCH_SESSIONS = 2000;
/** A move of this size takes no further session. On a thin link, a larger one would make this server seem silent to the others. */
const BATCH_BYTES = MiB / 4;
/** The size after a full batch that took less than `FAST_MS`. */
const FAST_BATCH_BYTES = MiB;
const FAST_MS = 600;

type ReleaseRequest = Request & { is: "release" };

export class SessionReleases {
  readonly #exchange: Exchange;
  readonly #sessions: Sessions;
  readonly #report: Report;
  /** The latest writer on each link, and when it has filled its batch. */
  readonly #writers = new WeakMap<Subscription, { writer: SessionWriter; filledAt: number }>();

  constructor(exchange: Exchange, sessions: Sessions, report: Report) {
    this.#exchange = exchange;
    this.#sessions = sessions;
    this.#report = report;
  }

  async release(taker: Peer, request: ReleaseRequest): Promise<Release | undefined> {
    const { peers, origins } = this.#exchange;
    const { subscription } = taker;
    const { until, deadline } = request;
    // A stop has little time.
    const waitMs = Math.min(SILENCE_MS, peers.stop.leftMs / 4);
    const end = taker.link.localTime(deadline);
    const isAwaited = ([id, seq]: Positions[number]) => {
      const origin = origins.all.get(id);
      if (!origin || origin.appliedSeq >= seq) return false;
      if (origin.goneAt === undefined) return peers.all.get(origin.name)?.intake !== "silent";
      // No peer relays the calls of a closed server that routes by rooms. The holder waits only until a peer reports these calls.
      const isLossKnown = origin.hasClosed && !origin.kept && origin.knownSeq >= seq;
      return !isLossKnown;
    };
    // No server can replay the calls of a server that is gone.
    const hasLastCalls = () =>
      [...origins.all.values()].some(({ goneAt, hasBacklog }) => goneAt !== undefined && hasBacklog);
    await Promise.all([
      peers.until(() => !until.some(isAwaited) && !hasLastCalls(), waitMs),
      peers.greeted(waitMs),
      this.#compareSilent(new Map(until), waitMs),
    ]);
    // The taker no longer waits, and the client may be back on this server.
    if (peers.now() > end || subscription !== taker.subscription || hasLastCalls()) return undefined;
    return this.#write(taker, request);
  }

  settle(taker: Peer, { move, taken, refused }: Request & { is: "settle" }): true {
    const copiesOf = (pids: string[]) =>
      pids.flatMap((pid) => this.#sessions.byPid.get(pid) ?? []).filter(({ sentIn }) => sentIn === keyOf(taker, move));
    for (const session of copiesOf(taken)) this.#sessions.remove(session);
    for (const session of copiesOf(refused)) this.#setSent(session, undefined);
    return true;
  }

  /** Fetches the calls that a silent server has sent to other servers only. No relay reaches a taker that has never met that server. */
  async #compareSilent(answered: ReadonlyMap<string, number>, waitMs: number): Promise<void> {
    const { peers, origins } = this.#exchange;
    const silent = [...origins.all.values()].filter(
      ({ id, kept, goneAt, hasBacklog }) => kept && goneAt === undefined && !hasBacklog && !answered.has(id),
    );
    if (silent.length === 0) return;
    const helpers = peers.linked().filter(({ hello }) => answered.has(hello!.id));
    for (const peer of helpers) for (const origin of silent) tellProgress(peer, origin);
    await Promise.all(helpers.map((peer) => peers.request(peer, { is: "sync" }, waitMs)));
    await peers.until(() => !silent.some(({ hasBacklog }) => hasBacklog), waitMs);
  }

  #setSent(session: Session, sentIn: string | undefined): void {
    session.sentIn = sentIn;
    this.#exchange.routes?.setSent(session.nsp, session.sid, sentIn !== undefined);
  }

  #write(taker: Peer, { pids, move, table, offsets }: ReleaseRequest): Release {
    // The program's handlers of "disconnect" make calls, so all connections end before the positions are read.
    const claimed = pids.slice(0, BATCH_SESSIONS).map((pid, i) => this.#sessions.claim(pid, offsets[i]));
    const origins = [...this.#exchange.origins.all.values()];
    const common = new Map(origins.map(({ id, appliedSeq }) => [id, appliedSeq]));
    common.set(this.#exchange.peers.hello.id, this.#exchange.seq);
    const previous = this.#writers.get(taker.subscription);
    const writer = previous?.writer.table === table ? previous.writer : new SessionWriter(table);
    const now = this.#exchange.peers.now();
    const maxBytes = previous && now < previous.filledAt + FAST_MS ? FAST_BATCH_BYTES : BATCH_BYTES;

    const ended = origins.filter(({ cannotReturn }) => cannotReturn).map(({ id }) => id);
    const living = origins.filter(({ goneAt }) => goneAt === undefined).map(({ id }) => id);
    // The taker may never learn of a loss that this server knows of.
    const lossy = origins.filter(({ hasKnownLoss }) => hasKnownLoss);
    const release: Release = {
      sessions: [],
      events: [],
      ended,
      first: writer.eventCount,
      positions: [...common],
      living,
      handled: 0,
    };
    let bytes = 0;
    while (release.handled < claimed.length && bytes <= maxBytes) {
      const session = claimed[release.handled++];
      if (!session || !this.#sessions.stored.has(session) || lossy.some((origin) => lacksCallsOf(session, origin)))
        continue;
      try {
        bytes += writer.write(release, session, this.#sessions.roomsOf(session), ownPositions(session, common));
        this.#setSent(session, keyOf(taker, move));
      } catch (error) {
        this.#report(`cannot transfer the session of socket ${session.sid} to ${taker.name}`, error);
        this.#sessions.remove(session);
      }
    }
    this.#writers.set(taker.subscription, { writer, filledAt: bytes > maxBytes ? now : Number.NEGATIVE_INFINITY });
    return release;
  }
}

function lacksCallsOf({ since, positions }: Session, { id, knownSeq, knownAt }: Origin): boolean {
  return since <= knownAt && (positions.get(id) ?? 0) < knownSeq;
}

function keyOf(taker: Peer, move: number): string {
  return `${taker.hello!.id} ${move}`;
}

/** The positions in which a session is behind its server, or ahead of it. */
function ownPositions({ positions, behind }: Session, common: ReadonlyMap<string, number>): Positions {
  const own = [...positions].filter(([id, seq]) => !behind.has(id) && seq > (common.get(id) ?? seq));
  for (const id of behind) own.push([id, positions.get(id) ?? 0]);
  return own;
}
