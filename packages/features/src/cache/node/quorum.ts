/**
 * The write quorum of a cache: while members are suspect or failed owners count, a write resolves only if this node reaches half of
 * the owners. A smaller side of a partition may end before it can report its writes. All times are monotonic ms.
 */

import type { HealthReason, Member } from "@hearsay/node/api/api";
import { describeLost, forceLeaveRemedy } from "@hearsay/node/health/lost-members";
import { MemberIndex } from "@hearsay/node/members/member-index";
import type { RingHost } from "../../ring/node/node-ring.ts";
import type { FailedOwners } from "./failed-owners.ts";
import type { Owners } from "./owners.ts";

/** A reply from this long before a write proves that its sender is in reach. Verdicts take longer. */
const FRESH_MS = 1000;

/** `unknown`: too few of the living owners have replied so far. */
type QuorumState = "reached" | "unknown" | "lacking";

export class Quorum {
  readonly #host: RingHost;
  readonly #owners: Owners;
  readonly #failed: FailedOwners;
  /** Includes members that own no keys, because the other side's verdict can precede the first probe of an owner. */
  readonly #suspects: MemberIndex<Member, true>;

  constructor(host: RingHost, owners: Owners, failed: FailedOwners) {
    this.#host = host;
    this.#owners = owners;
    this.#failed = failed;
    this.#suspects = new MemberIndex<Member, true>(host.living, ({ state }) => state === "suspect" || undefined);
  }

  /** Judges a write that its owner has applied at this time. If the result is `unknown`, the silent owners are asked. */
  check(appliedAt: number): QuorumState {
    const failed = this.#failed.counted().size;
    this.#suspects.update();
    if (failed === 0 && this.#suspects.values.size === 0) return "reached";
    const { ring } = this.#owners;
    const half = (ring.names.length + failed) / 2;
    if (ring.names.length < half) return "lacking";
    const isSilent = (name: string) => name !== this.#host.name && this.#owners.repliedAt(name) < appliedAt - FRESH_MS;
    const silent = ring.names.filter(isSilent);
    if (ring.names.length - silent.length >= half) return "reached";
    for (const name of silent) void this.#failed.ask(name);
    return "unknown";
  }

  /** The message of a rejected write. */
  describeLack(): string {
    const remedy = this.#failed.isAlone ? this.#remedy() : "check the network, and repeat the write";
    return `this node reaches fewer than half of the owners of ${this.#owners.ring.label}, so the other owners may keep the old value; ${remedy}`;
  }

  reasons(): HealthReason[] {
    if (!this.#failed.isAlone) return [];
    const lost = describeLost([...this.#failed.counted().keys()]);
    const message = `writes to ${this.#owners.ring.label} are rejected, because this node reaches only one owner, and the others (${lost}) may be behind a partition; ${this.#remedy()}`;
    return [{ code: "cache-isolated", severity: "warning", message }];
  }

  #remedy(): string {
    const call = forceLeaveRemedy([...this.#failed.counted().keys()], this.#host.settings.isForceLeaveLocal);
    return `check the network, or if the failed owners are permanently gone, start a second owner, or ${call}`;
  }
}
