/** One gateway's view of the open installations of a roll-out, and its changes to them. `installations.ts` describes the records. */

import type { Unaccounted } from "./device-count.ts";
import { isAway } from "./device-reports.ts";
import {
  closedPerOpen,
  compacted,
  deviceHash,
  deviceOf,
  type InstallationRecord,
  installationId,
} from "./installations.ts";

interface Installation {
  /** The gateway whose record has the installation. */
  readonly gateway: string;
  readonly periodMs: number;
  /** The device's last report to this process, or when this process began to answer for the installation. */
  heardAt: number;
  readonly isUnhealthy?: boolean;
  /** The device's name, if its last report to this process shows the installation. */
  readonly device?: string | undefined;
}

/** The report of a device that has not succeeded yet. `untried`: the report shows no attempt, but may be older than the announcement. */
export type Progress = "announced" | "tried" | "unhealthy" | "untried";

/** A condition on the time for which a device with this period has been silent. */
export type SilenceTest = (silentMs: number, periodMs: number) => boolean;

export class Ledger {
  readonly #self: string;
  readonly #rolloutId: string;
  readonly #capacity: number;
  /** The open installations of all gateways, by the device's hash and by id. */
  readonly #open = new Map<number, Map<number, Installation>>();
  /** The ids in this gateway's record. */
  readonly #own = new Set<number>();
  /** The ids that this gateway has closed, as long as a record lists them. */
  #closed = new Set<number>();
  #tombstones: readonly number[] = [];
  #successes = 0;
  #attempt: number;

  /** @param firstAttempt a number that differs between processes */
  constructor(self: string, rolloutId: string, capacity: number, firstAttempt: number) {
    this.#self = self;
    this.#rolloutId = rolloutId;
    this.#capacity = capacity;
    this.#attempt = firstAttempt;
  }

  get isFull(): boolean {
    return this.#own.size >= this.#capacity;
  }

  /** Whether unhealthy and lost devices fill the record, so that no place may ever become free. */
  isBlocked(now: number): boolean {
    const hasFailed = ({ isUnhealthy, heardAt, periodMs }: Installation) =>
      isUnhealthy || isAway(now - heardAt, periodMs);
    return [...this.#own].filter((id) => hasFailed(this.#get(id))).length >= this.#capacity;
  }

  /** This gateway's record. To be read after `merge`. */
  get record(): InstallationRecord {
    const open = [...this.#own].slice(0, this.#capacity);
    const periodMs = Math.max(0, ...open.map((id) => this.#get(id).periodMs));
    return { gateway: this.#self, open, closed: this.#tombstones, periodMs, successes: this.#successes };
  }

  /** The ids of the device's open installations, at all gateways. */
  idsOf(device: string): number[] {
    return [...(this.#open.get(deviceHash(this.#rolloutId, device))?.keys() ?? [])];
  }

  /** When this process last learnt of an open installation of the device. */
  heardAt(device: string): number {
    return Math.max(...this.idsOf(device).map((id) => this.#get(id).heardAt));
  }

  /** Opens an installation, or takes it over from another gateway. Returns false if the record is full. */
  open(device: string, progress: Progress, periodMs: number, now: number): boolean {
    const ids = this.idsOf(device);
    const own = ids.find((id) => this.#own.has(id));
    if (own === undefined && this.isFull) return false;
    const keepsId = own !== undefined && ids.length === 1 && progress !== "announced";
    if (!keepsId) this.#close(ids);
    const id = keepsId ? own : installationId(deviceHash(this.#rolloutId, device), this.#attempt++);
    this.#add(id, {
      gateway: this.#self,
      periodMs,
      heardAt: now,
      isUnhealthy: progress === "unhealthy",
      device: progress === "untried" ? undefined : device,
    });
    return true;
  }

  /** The device is healthy with the new version. */
  succeed(device: string): void {
    const ids = this.idsOf(device);
    this.#close(ids);
    if (ids.length > 0) this.#successes++;
  }

  /** Closes the installation that this gateway has opened for a device that does not begin. */
  withdraw(device: string): void {
    this.#close(this.idsOf(device).filter((id) => this.#own.has(id)));
  }

  /** Takes in the pool's records, also the one of this gateway's earlier process. Returns the devices that now report to other gateways. */
  merge(records: readonly InstallationRecord[], now: number): string[] {
    const stored = records.find(({ gateway }) => gateway === this.#self);
    const others = records.filter((record) => record !== stored);
    const foreign = new Set(others.flatMap(({ open }) => open));
    const listed = new Set([...foreign, ...(stored?.open ?? [])]);
    this.#successes = Math.max(this.#successes, stored?.successes ?? 0);
    this.#closed = new Set([...this.#closed, ...(stored?.closed ?? [])].filter((id) => listed.has(id)));
    this.#tombstones = [...this.#closed].filter((id) => foreign.has(id)).slice(0, closedPerOpen * this.#capacity);

    const closedByOthers = new Set(others.flatMap(({ closed }) => closed));
    const moved: string[] = [];
    for (const installations of this.#open.values()) {
      for (const [id, { device }] of installations) {
        const isListed = this.#own.has(id) || foreign.has(id);
        if (isListed && !closedByOthers.has(id) && !this.#closed.has(id)) continue;
        this.#remove(id);
        if (device !== undefined) moved.push(device);
      }
    }
    for (const { gateway, open, periodMs } of compacted(records, this.#closed)) {
      for (const id of open)
        if (!this.#open.get(deviceOf(id))?.has(id)) this.#add(id, { gateway, periodMs, heardAt: now });
    }
    return moved;
  }

  /** Closes the installations whose devices have been silent for too long. */
  closeSilent(isTooLong: SilenceTest, now: number): void {
    for (const installations of this.#open.values()) {
      for (const [id, { heardAt, periodMs }] of installations)
        if (isTooLong(now - heardAt, periodMs)) this.#close([id]);
    }
  }

  /**
   * Counts the devices with an open installation that are in no gateway's memory.
   * @param answersFor whether this gateway counts the record of a gateway
   * @param isRemembered whether this gateway still has the report of a device
   */
  unaccounted(
    answersFor: (gateway: string) => boolean,
    isRemembered: (device: string) => boolean,
    now: number,
    isLost: SilenceTest = isAway,
  ): Unaccounted {
    const gateways = new Set([this.#self]);
    const count = { pending: 0, lost: 0 };
    for (const installations of this.#open.values()) {
      // Only the gateway that answers for a device hears it, so its successor has to wait anew.
      for (const one of installations.values()) if (!answersFor(one.gateway)) one.heardAt = now;
      const counted = [...installations.values()].filter(({ gateway }) => answersFor(gateway));
      for (const { gateway } of counted) gateways.add(gateway);
      if (counted.length === 0 || counted.some(({ device }) => device !== undefined && isRemembered(device))) continue;
      count[counted.every(({ heardAt, periodMs }) => isLost(now - heardAt, periodMs)) ? "lost" : "pending"]++;
    }
    return { ...count, gateways: [...gateways].sort() };
  }

  #get(id: number): Installation {
    return this.#open.get(deviceOf(id))!.get(id)!;
  }

  #add(id: number, installation: Installation): void {
    const installations = this.#open.get(deviceOf(id)) ?? new Map<number, Installation>();
    this.#open.set(deviceOf(id), installations.set(id, installation));
    if (installation.gateway === this.#self) this.#own.add(id);
  }

  #close(ids: readonly number[]): void {
    for (const id of ids) {
      this.#closed.add(id);
      this.#remove(id);
    }
  }

  #remove(id: number): void {
    const installations = this.#open.get(deviceOf(id))!;
    installations.delete(id);
    if (installations.size === 0) this.#open.delete(deviceOf(id));
    this.#own.delete(id);
  }
}
