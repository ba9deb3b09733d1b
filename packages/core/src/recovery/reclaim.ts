/**
 * Name reclaim: moves this node's name to a new address. This is needed when a killed process restarts on another port, when
 * the address of a running node changes, and when members hold the address in its other form (`own-address.ts`). memberlist
 * treats a claim with another address as a name conflict until it has forgotten the old entry, 30 s or more after the member's
 * death (state.go aliveNode).
 *
 * But memberlist accepts any address for a name that has left, and applies the entries of a push/pull in order. So this node
 * sends three entries about itself in one push/pull: alive at the old address, left, and alive at the new address.
 *
 * Any peer can report this node's name at another address, so there are two phases:
 *
 *   asking     Ping the old address. If a process with this name answers, the conflict is real and is only reported.
 *              This phase is skipped if the old address was this process's own.
 *   claiming   Ask each member for its entry about this node. Members with the old address get the three entries.
 *
 * If another process has raised the incarnation after a claim, it uses the name too. That is reported, and the next attempt
 * waits longer each time. Otherwise, two processes would take the name from each other for ever.
 */

import { type Shared, Urgency } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import { addressText, type Endpoint, formatEndpoint } from "../model/endpoint.ts";
import { aliveOf, type Member, viewOf } from "../model/member.ts";
import { MemberState, type PushPullNode } from "../model/messages.ts";
import type { Exchanges } from "../push-pull/exchanges.ts";

/** Exchanges at a time. */
const concurrency = 4;
/** Members asked per claim. In larger pools, the others accept the new address when they have forgotten the old entry. */
const maxAsked = 512;
/** Shortest time between two claims: ms. */
const betweenClaimsMs = 5000;
/** Waiting time after a real conflict: ms. It doubles with each conflict, up to `maxConflictBackoffMs`. */
const conflictBackoffMs = 30_000;
const maxConflictBackoffMs = 3600_000;

export type OldAddress = Pick<Member, "addr" | "endpoint">;

export class Reclaimer {
  readonly #s: Shared;
  readonly #exchanges: Exchanges;
  #phase: "idle" | "asking" | "claiming" = "idle";
  #old: OldAddress | undefined;
  /** Highest incarnation seen at the old address. */
  #highest = 0;
  #seqNo = -1;
  /** Earliest time of the next attempt: ms. */
  #nextAttemptAt = Number.NEGATIVE_INFINITY;
  /** Number of conflicts; each doubles the waiting time. */
  #conflicts = 0;
  /** Incarnation of this node's last claim. A higher one at another address comes from another process. */
  #claimed = 0;
  #toAsk: Endpoint[] = [];
  #openExchanges = 0;
  /** Members that hold the old address, by `address:port`. Only for the present claim. */
  readonly #holders = new Set<string>();

  constructor(shared: Shared, exchanges: Exchanges) {
    this.#s = shared;
    this.#exchanges = exchanges;
  }

  /** A peer (`from`, if known) reports this node's name at another address. */
  onStaleAddress(addr: Uint8Array, port: number, incarnation: number, from: Endpoint | undefined): void {
    const s = this.#s;
    const address = addressText(addr);
    if (s.leaving || address === "") return;
    if (this.#phase !== "idle") {
      if (this.#isPreviousAddress(address, port)) {
        this.#highest = Math.max(this.#highest, incarnation);
        if (from) this.#holders.add(formatEndpoint(from));
      }
      return;
    }
    if (s.now < this.#nextAttemptAt) return;
    const endpoint = { address, port };
    // This node's own address in its other form.
    const isOwn = port === s.options.port && address === s.endpoint.address;
    if (!isOwn && this.#claimed > 0 && incarnation > this.#claimed) {
      this.#conflict(endpoint);
      return;
    }
    this.#old = { addr: addr.slice(), endpoint };
    this.#highest = incarnation;
    this.#holders.clear();
    if (isOwn) this.#claim();
    else this.#ask(endpoint);
  }

  /** This process has a new address, and the pool still holds the old one. */
  onMoved(old: OldAddress, incarnation: number): void {
    this.stop();
    this.#old = old;
    this.#highest = incarnation;
    this.#claim();
  }

  /** Whether a received ping belongs to the phase `asking`: the old address leads to this process, too. */
  isOwnPing(seqNo: number): boolean {
    return this.#phase === "asking" && seqNo === this.#seqNo;
  }

  /** Handles the ack of a process with this name at the old address. Returns false if the ack belongs to another ping. */
  onAck(seqNo: number): boolean {
    if (this.#phase === "idle" || seqNo !== this.#seqNo) return false;
    this.#answered();
    return true;
  }

  /** The old address did not answer in time, so this node claims the name. */
  onTick(): void {
    if (this.#phase === "asking" && !this.#s.leaving) this.#claim();
  }

  #claim(): void {
    const s = this.#s;
    this.#phase = "claiming";
    const peers = s.members.random(
      maxAsked,
      s.rng.relays,
      ({ name, state }) => name !== s.name && state === MemberState.alive,
    );
    this.#toAsk = peers.map(({ endpoint }) => endpoint);
    // A node without peers need not wait: the next push/pull shows what its pool holds.
    if (peers.length > 0) this.#nextAttemptAt = s.now + betweenClaimsMs;
    this.#askMore();
  }

  /** Ends the attempt without a claim, because the node leaves, moves again, or the name is in use. */
  stop(): void {
    this.#toAsk = [];
    this.#holders.clear();
    this.#s.timers.clear(TimerKind.reclaim);
    this.#phase = "idle";
  }

  #ask(old: Endpoint): void {
    const s = this.#s;
    this.#phase = "asking";
    this.#seqNo = s.nextSeqNo();
    const ping = s.pingOf(this.#seqNo, s.name);
    s.send(old, ping, false);
    // Sent twice: after one lost packet, this node would take a name that is in use.
    s.send(old, ping, false);
    const seqNo = this.#seqNo;
    this.#exchanges.ping(old, s.name, seqNo, s.config.probeTimeoutMs, (failure) => {
      if (failure === undefined && this.#phase !== "idle" && this.#seqNo === seqNo) this.#answered();
    });
    s.timers.set(TimerKind.reclaim, 0, s.now + s.config.probeTimeoutMs + s.config.gossipIntervalMs);
  }

  #answered(): void {
    const old = this.#old;
    this.stop();
    if (old) this.#conflict(old.endpoint);
  }

  #conflict(rival: Endpoint): void {
    const s = this.#s;
    this.#nextAttemptAt = s.now + Math.min(maxConflictBackoffMs, conflictBackoffMs * 2 ** this.#conflicts);
    this.#conflicts++;
    s.events.push({ type: "conflict", held: viewOf(s.self), address: rival.address, port: rival.port, own: true });
  }

  #askMore(): void {
    while (this.#phase === "claiming" && this.#openExchanges < concurrency) {
      const to = this.#toAsk.pop();
      if (!to) break;
      this.#openExchanges++;
      this.#askOne(to);
    }
    if (this.#openExchanges === 0 && this.#phase === "claiming") this.#phase = "idle";
  }

  /** Starts with an empty push/pull. The peer's entry about this node arrives through `onStaleAddress` during the merge. */
  #askOne(to: Endpoint): void {
    const done = () => {
      this.#openExchanges--;
      this.#askMore();
    };
    this.#exchanges.pushPull(
      to,
      false,
      () => {
        const holds = this.#phase === "claiming" && this.#holders.has(formatEndpoint(to));
        if (holds && !this.#s.leaving) this.#exchanges.pushPull(to, false, done, this.#entries());
        else done();
      },
      [],
    );
  }

  #entries(): PushPullNode[] {
    const s = this.#s;
    const old = this.#old!;
    // Members with the new address hold a higher incarnation than the first two entries, and ignore them.
    if (s.incarnation < this.#highest + 2) {
      s.incarnation = this.#highest + 2;
      s.members.replace({ ...s.self, incarnation: s.incarnation });
      // Members with the new address get no entries. They learn the new incarnation from this broadcast, which replaces earlier
      // ones.
      s.broadcast(aliveOf(s.self), Urgency.join);
    }
    this.#claimed = s.incarnation;
    const first = this.#highest + 1;
    const { name, addr, port, meta, vsn } = s.self;
    const base = { name, meta, vsn };
    return [
      { ...base, addr: old.addr, port: old.endpoint.port, incarnation: first, state: MemberState.alive },
      { ...base, addr: old.addr, port: old.endpoint.port, incarnation: first, state: MemberState.left },
      { ...base, addr, port, incarnation: s.incarnation, state: MemberState.alive },
    ];
  }

  #isPreviousAddress(address: string, port: number): boolean {
    return this.#old?.endpoint.address === address && this.#old.endpoint.port === port;
  }
}
