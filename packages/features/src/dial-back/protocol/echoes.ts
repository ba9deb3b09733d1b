/** Echoes: tests whether a new TCP connection to a member carries full-sized packets in both directions. */
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import { dialMs } from "./extension.ts";
import { decodePath, encodePath, PathKind } from "./path-messages.ts";

/** "unknown": the member answers no echoes, or this process was too busy to tell. */
export type EchoResult = "passed" | "failed" | "unknown";
type Listener = (result: EchoResult, now: number) => void;

/** After a longer stall of one side, a timeout proves nothing about the path: ms. */
export const maxStallMs = dialMs / 4;

/** More than one packet holds, so that an echo fails on a path that loses full-sized packets: bytes. */
export const paddingBytes = { ethernet: 2000, jumbo: 10_000 } as const;

export class Echoes {
  readonly #scope: ZoneScope;
  readonly #bytes: number;
  /** The listeners of the running echo to each member. */
  readonly #running = new Map<string, Listener[]>();

  constructor(scope: ZoneScope, bytes: number) {
    this.#bytes = bytes;
    this.#scope = scope;
  }

  /** Includes failed members, because an unreachable member is often declared failed. */
  supports(name: string): boolean {
    return this.#scope.peers.find(name) !== undefined;
  }

  isRunning(to: string): boolean {
    return this.#running.has(to);
  }

  /** Joins the running echo to this member, if there is one. */
  send(to: string, listener: Listener): void {
    const scope = this.#scope;
    if (to === scope.name) listener("passed", scope.now);
    else if (!this.supports(to)) listener("unknown", scope.now);
    else if (this.isRunning(to)) this.#running.get(to)!.push(listener);
    else this.#open(to, [listener]);
  }

  #open(to: string, listeners: Listener[]): void {
    const scope = this.#scope;
    const beganAt = scope.now;
    // Compression must not shrink the padding.
    const rng = scope.rng.fork("echo");
    const padding = Uint8Array.from({ length: this.#bytes }, () => rng.uint32());
    this.#running.set(to, listeners);
    scope.open({
      to: scope.peers.find(to)!.endpoint,
      timeoutMs: dialMs,
      payload: () => encodePath({ kind: PathKind.echo, to, padding }),
      onEnd: (reply, now, failure) => {
        const result = failure === "aborted" ? "unknown" : this.#resultOf(reply, beganAt);
        this.#running.delete(to);
        for (const listener of listeners) listener(result, now);
      },
    });
  }

  #resultOf(reply: Uint8Array | undefined, beganAt: number): EchoResult {
    if (reply && decodePath(reply)?.kind === PathKind.echo) return "passed";
    return this.#scope.lateness.longestSince(beganAt) > maxStallMs ? "unknown" : "failed";
  }
}
