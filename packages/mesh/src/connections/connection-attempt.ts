/** An attempt to connect to one peer: the dialler's side of the handshake, repeated until the time limit of the attempt. */

import type { ZoneScope } from "../model/extension.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";
import { type Handshake, isCrowded, readWelcome, Step } from "./connection-handshake.ts";
import { connectionLimits, retryMs } from "./connection-limits.ts";
import { never, type WakeTime } from "./wake-time.ts";

/**
 *     stage      next
 *     ready      dialling; pausing, if this node has no room for a connection
 *     dialling   pausing, if the peer refuses; ready, if the dial is cancelled or has another result
 *     pausing    ready, when the pause ends
 *
 * The attempt stays `ready` while the peer's own dial is being confirmed. `ConnectionTable` ends the attempt in any stage.
 */
type Stage =
  | { readonly is: "ready" }
  | { readonly is: "dialling"; readonly id: number; hasWrittenHello: boolean }
  | { readonly is: "pausing"; readonly until: number };

/** The handshake's result at the dialler. `confirm` is the third message, which the new link has to write first. */
export interface Welcomed {
  readonly is: "welcomed";
  readonly id: number;
  readonly ownNonce: Uint8Array;
  readonly peerNonce: Uint8Array;
  readonly confirm: Uint8Array;
}

/** `refused`: the peer has replied without a valid welcome, and the attempt pauses. `unanswered`: the stream has failed. */
export type DialResult = Welcomed | { readonly is: "refused" | "unanswered" };

export class ConnectionAttempt {
  readonly is = "connecting";
  /** When the queued frames are given up, unless a connection is open by then: monotonic ms. */
  readonly giveUpAt: number;
  readonly #scope: ZoneScope;
  readonly #wake: WakeTime;
  #stage: Stage = { is: "ready" };
  /** Whether the last try has met the limit of connections, here or at the peer. */
  #isCrowded = false;

  constructor(scope: ZoneScope, wake: WakeTime) {
    this.#scope = scope;
    this.#wake = wake;
    this.giveUpAt = wake.by(scope.now + connectionLimits.openMs);
  }

  get mayDial(): boolean {
    return this.#stage.is === "ready";
  }

  get hasWrittenHello(): boolean {
    return this.#stage.is === "dialling" && this.#stage.hasWrittenHello;
  }

  /** The cause to report if the attempt is given up now. */
  get failure(): "crowded" | "unreachable" {
    return this.#isCrowded ? "crowded" : "unreachable";
  }

  get deadline(): number {
    return Math.min(this.giveUpAt, this.#stage.is === "pausing" ? this.#stage.until : never);
  }

  /** Called instead of `dial` if this node has no room for another connection. */
  waitForRoom(): void {
    this.#isCrowded = true;
    this.#pauseUntil(this.#scope.now + retryMs);
  }

  /** Ends a pause whose time is up. Returns whether it did. */
  resumeIfDue(now: number): boolean {
    if (this.#stage.is !== "pausing" || now < this.#stage.until) return false;
    this.#stage = { is: "ready" };
    return true;
  }

  /** Opens a stream and sends the hello. `onResult` is called once, unless the dial is cancelled. */
  dial(
    peer: CapablePeer,
    handshake: Handshake,
    nonce: Uint8Array,
    onResult: (result: DialResult, now: number) => void,
  ): void {
    const id = this.#scope.open({
      kind: "connection",
      to: peer.endpoint,
      timeoutMs: connectionLimits.openMs,
      payload: () => {
        dialling.hasWrittenHello = true;
        return handshake.hello(nonce);
      },
      onEnd: (reply, now) => {
        const welcome = reply && readWelcome(reply);
        this.#stage = { is: "ready" };
        this.#isCrowded = reply !== undefined && isCrowded(reply);
        if (welcome && handshake.accepts(Step.welcome, welcome, nonce)) {
          const confirm = handshake.prove(Step.confirm, nonce, welcome.nonce);
          onResult({ is: "welcomed", id, ownNonce: nonce, peerNonce: welcome.nonce, confirm }, now);
          return;
        }
        this.#scope.close(id);
        if (reply !== undefined) this.#onRefused(peer, now);
        onResult({ is: reply === undefined ? "unanswered" : "refused" }, now);
      },
    });
    const dialling = { is: "dialling" as const, id, hasWrittenHello: false };
    this.#stage = dialling;
  }

  /** Closes the stream of a dial that is under way. Returns whether there was one. */
  cancelDial(): boolean {
    if (this.#stage.is !== "dialling") return false;
    this.#scope.close(this.#stage.id);
    this.#stage = { is: "ready" };
    return true;
  }

  #onRefused(peer: CapablePeer, now: number): void {
    if (!this.#isCrowded) this.#scope.serf.swim.sendAlive(peer.endpoint);
    // Exponential backoff: the pause grows with the time since the first try.
    const elapsedMs = now - this.giveUpAt + connectionLimits.openMs;
    this.#pauseUntil(now + retryMs + elapsedMs / 2);
  }

  #pauseUntil(at: number): void {
    this.#stage = { is: "pausing", until: this.#wake.by(at) };
  }
}
