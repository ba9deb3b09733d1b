/** Decides when a node removes the entry `start` from its tags. Until then, its peers choose it only as a last resort. */

import { FirstSync } from "@hearsay/mesh/first-sync";
import { capabilitiesOf, isStarting, startEntry, withoutEntry } from "@hearsay/mesh/peers/capabilities";
import type { SerfMember } from "@hearsay/serf";
import type { NodeSettings } from "../api/settings.ts";
import { Alarm } from "../time/alarm.ts";
import type { TimeSource } from "../time/scheduler.ts";
import type { PoolMachine } from "./serf-machine.ts";

/**
 * Shortest life of the entry beside a Serf agent: ms. The agent passes on only a member's last event within 3 s
 * (`serf coalesce_member.go`), so an earlier change of the tags would hide the join from its handlers.
 */
const BESIDE_SERF_MS = 4000;
/** Interval at which the node announces its readiness meanwhile: ms. A packet can be lost, or precede the news of the join. */
const ANNOUNCE_EVERY_MS = 500;

/** Whether a node knows of a pool or of other zones, whose data it must fetch. */
export function hasPoolToJoin({ seeds, snapshotPath, place }: NodeSettings): boolean {
  return seeds.length > 0 || snapshotPath !== undefined || place !== undefined;
}

export function joinsWithStartEntry(settings: NodeSettings): boolean {
  return settings.isExtended && !settings.servesAtOnce && hasPoolToJoin(settings);
}

interface StartHost {
  readonly machine: PoolMachine;
  readonly time: TimeSource;
  hasJoined(): boolean;
  isSyncing(): boolean;
  /** Runs a command of the machine, unless the node is closed. */
  run(command: () => void): void;
  /** Called when the result of `shown` has changed. */
  onChanged(): void;
}

export class StartEntry {
  readonly #host: StartHost;
  readonly #alarm: Alarm;
  /** `ending`: the entry only waits for `serve`. The node already counts itself as serving. */
  #phase: "unready" | "beside-serf" | "ending" | "removed" = "unready";
  #joinedAt: number | undefined;
  #mayServe = false;
  #isRemoving = false;

  constructor(host: StartHost) {
    this.#host = host;
    this.#alarm = new Alarm(host.time);
  }

  /** Whether the machine's present events result from the removal. */
  get isRemoving(): boolean {
    return this.#isRemoving;
  }

  /**
   * The node's own member as its program sees it. It anticipates the removal with its incarnation, because hand-overs take a new
   * incarnation with unchanged tags for a refutation.
   */
  shown(own: SerfMember): SerfMember {
    const isServing = this.#phase === "ending" || this.#phase === "removed";
    if (!isServing || !isStarting(own.tags)) return own;
    return { ...own, tags: withoutEntry(own.tags, startEntry), incarnation: own.incarnation + 1 };
  }

  /** Called after each drain of the machine. */
  review(): void {
    const { machine, time, hasJoined, isSyncing } = this.#host;
    if (this.#phase !== "unready" || !hasJoined()) return;
    this.#joinedAt ??= time.now();
    if (isSyncing()) return;
    const endsAt = this.#joinedAt + BESIDE_SERF_MS;
    if (time.now() < endsAt && machine.serf.members(["alive"]).some(({ tags }) => capabilitiesOf(tags) === "")) {
      this.#phase = "beside-serf";
      // The machine accepts no command during its drain.
      this.#alarm.set(0, () => this.#announceUntil(endsAt));
    } else this.#end();
  }

  /** Called one turn after `createNode` has resolved, or before it waits for the other members of a common start. */
  serve(): void {
    this.#mayServe = true;
    if (this.#phase === "ending") this.#remove();
  }

  close(): void {
    this.#alarm.clear();
  }

  /** Lets the peers' writes with `wait` include this node, which already serves its clients. */
  #announceUntil(endsAt: number): void {
    const { machine, time, run } = this.#host;
    run(() => machine.scope.find(FirstSync)?.announceReadiness());
    const leftMs = endsAt - time.now();
    if (leftMs > ANNOUNCE_EVERY_MS) this.#alarm.set(ANNOUNCE_EVERY_MS, () => this.#announceUntil(endsAt));
    else this.#alarm.set(Math.max(0, leftMs), () => this.#end());
  }

  #end(): void {
    this.#phase = "ending";
    this.#host.onChanged();
    // The machine accepts no command during its drain.
    if (this.#mayServe) this.#alarm.set(0, () => this.#remove());
  }

  #remove(): void {
    this.#phase = "removed";
    this.#isRemoving = true;
    this.#host.run(() => this.#host.machine.endStart());
    this.#isRemoving = false;
  }
}
