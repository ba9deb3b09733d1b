/**
 * The fetch of the wide scopes from another zone, for a node whose own zone has no ready member with them. Only a bridge can fetch.
 * The other members of its zone wait until it is ready, and then fetch from it. As in `WideFetch`, the work waits for `run`.
 */
import type { Rng } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { OtherZonesFetch } from "@hearsay/mesh/first-sync/fetch";
import { retryMs } from "@hearsay/mesh/first-sync/readiness";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { ownDelayMs, TransferProgress } from "@hearsay/mesh/transfers/transfer-progress";
import type { Levels } from "../protocol/levels.ts";
import type { LevelsHost } from "../protocol/types.ts";
import type { WideFetch } from "./wide-fetch.ts";

/** In the pool of the bridges, this tag marks a bridge that still waits for its own first fetch. It is no source. */
export const STARTING_TAG = "starting";

/** Longest wait without progress: ms. It covers the search of the other bridges for a restarted seed. */
const LIMIT_MS = 5000;
/** After this time without progress, another bridge is tried: ms. */
const CHANGE_AFTER_MS = 3000;

interface Attempt {
  readonly bridge: string;
  readonly beganAt: number;
}

export class FirstInZone implements OtherZonesFetch {
  hasEnded = false;
  /** Whether `run` has work. */
  isDue = false;
  readonly #levels: Levels;
  readonly #host: Pick<LevelsHost, "lower" | "upper">;
  readonly #fetches: readonly WideFetch[];
  readonly #rng: Rng;
  readonly #onStalled: () => void;
  readonly #progress: TransferProgress;
  /** The latest attempt in each scope. */
  readonly #attempts = new Map<WideFetch, Attempt>();
  /** Since when this node waits for other zones itself, and not for a bridge of its zone: ms. */
  #waitsSince: number | undefined;

  /** @param onStalled called if a ready bridge of another zone is known, but has not sent its data in time */
  constructor(
    levels: Levels,
    host: Pick<LevelsHost, "lower" | "upper">,
    fetches: readonly WideFetch[],
    rng: Rng,
    onStalled: () => void,
  ) {
    this.#levels = levels;
    this.#host = host;
    this.#fetches = fetches;
    this.#rng = rng;
    this.#onStalled = onStalled;
    this.#progress = new TransferProgress(fetches);
  }

  get isOnlyWideMember(): boolean {
    return this.#host.lower.scope.peers.living(Capability.levels).length === 0;
  }

  request(): void {
    this.isDue = !this.hasEnded;
  }

  run(now: number): void {
    this.isDue = false;
    this.#levels.onZoneKnown(now);
    if (this.#levels.isBridge || this.isOnlyWideMember) this.#waitsSince ??= now;
    if (this.#waitsSince === undefined) return;

    const { lower, upper } = this.#host;
    const hadSource = this.#attempts.size > 0;
    const progressAt = this.#progress.latestAt(now);
    const missing = this.#fetches.filter((fetch) => !this.#isComplete(fetch));
    const open = upper ? missing.filter((fetch) => this.#continue(fetch, upper, progressAt, now)) : missing;
    const hasSource = this.#attempts.size > 0;
    if (hasSource && !hadSource) this.#waitsSince = now;

    const idleSince = Math.max(this.#waitsSince, progressAt);
    const isLate = now >= idleSince + LIMIT_MS + ownDelayMs(lower.scope.lateness, idleSince, now);
    this.hasEnded = open.length === 0 || isLate;
    if (open.length > 0 && isLate && hasSource) this.#onStalled();
  }

  #isComplete(fetch: WideFetch): boolean {
    return fetch.bridge !== undefined && fetch.isFetched() === true;
  }

  /** Chooses another bridge if that is due. Returns false if this node's region has no other zone, and so no data to wait for. */
  #continue(fetch: WideFetch, upper: ExtendedSerf, progressAt: number, now: number): boolean {
    const attempt = this.#attempts.get(fetch);
    if (attempt && fetch.bridge === attempt.bridge) {
      const hasFailed = fetch.isFetched() === false || upper.serf.member(attempt.bridge)?.status !== "alive";
      const changeAt = hasFailed ? attempt.beganAt + retryMs : Math.max(attempt.beganAt, progressAt) + CHANGE_AFTER_MS;
      if (now < changeAt) return true;
    }
    const bridges = fetch.otherZonesBridges();
    const ready = bridges.filter((name) => upper.serf.member(name)?.tags[STARTING_TAG] === undefined);
    const others = ready.filter((name) => name !== attempt?.bridge);
    const choices = others.length > 0 ? others : ready;
    if (choices.length === 0) return bridges.length > 0 || fetch.kind === "all";
    const bridge = choices[this.#rng.below(choices.length)]!;
    this.#attempts.set(fetch, { bridge, beganAt: now });
    fetch.fetchFromBridge(bridge);
    return true;
  }
}
