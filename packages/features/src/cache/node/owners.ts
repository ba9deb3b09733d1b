/** The owners of one cache as a caller sees them: their ring, the requests to them, and the versions of their tables. */

import crypto from "node:crypto";
import { readyAloneReason } from "@hearsay/node/engine/ready-alone";
import { holdersOf } from "../../ring/node/inquiries.ts";
import type { NodeRing, RingHost } from "../../ring/node/node-ring.ts";
import { markOf, Stage } from "../../ring/protocol/drain-tag.ts";
import { packMessage, type Result, readResults, type Send } from "./messages.ts";

/** From this revision on, the version of a table rises with time. */
const CLOCK_REVISION = 7;

/** The owners' terms, by name. */
export type Terms = ReadonlyMap<string, string>;

export class Owners {
  readonly ring: NodeRing;
  /** The name of the cache's requests. */
  readonly handler: string;
  readonly #host: RingHost;
  readonly #versions = new Map<string, number>();
  #listed: { readonly version: number; readonly terms: Terms } | undefined;

  constructor(host: RingHost, name: string) {
    this.#host = host;
    this.ring = host.namedRing(`cache ${name}`);
    this.handler = `hearsay:cache:${this.ring.id}`;
    host.requests.binary.add(this.handler);
    this.ring.on("change", ({ removed }) => {
      for (const owner of removed) this.#versions.delete(owner);
    });
  }

  /** A digest of the ring's members. */
  get view(): string {
    this.ring.refresh();
    return crypto.hash("sha256", JSON.stringify(this.ring.names), "base64url");
  }

  /** Whether this node has reached its pool, and lists no member that may hold entries, not even a failed one. */
  get areNone(): boolean {
    const { node } = this.#host;
    const isAlone = node.joinProblem !== undefined || node.reasons.some(({ code }) => code === readyAloneReason.code);
    if (isAlone || node.isSyncing) return false;
    const listed = node.members(["alive", "leaving", "failed"]);
    return listed.every(({ reservedTags }) => (markOf(reservedTags, this.ring.id)?.stage ?? Stage.out) === Stage.out);
  }

  get terms(): Terms {
    const version = this.#host.node.membersVersion;
    if (this.#listed?.version !== version) this.#listed = { version, terms: holdersOf(this.#host, this.ring.id).terms };
    return this.#listed.terms;
  }

  /** Whether an owner has begun, and another one has ended, since `before`. The new one may know nothing of the other's writes. */
  isSuccessor(owner: string, before: Terms): boolean {
    const hasChanged = (name: string) => name !== this.#host.name && before.get(name) !== this.terms.get(name);
    return hasChanged(owner) && [...before.keys()].some(hasChanged);
  }

  /** The version in an owner's latest reply, or 0. */
  versionOf(owner: string): number {
    return this.#versions.get(owner) ?? 0;
  }

  hasClock(owner: string): boolean {
    return this.ring.revisionOf(owner) >= CLOCK_REVISION;
  }

  readonly send: Send = async (to, message, timeoutMs) => {
    const { handOvers, requests, decode } = this.#host;
    const [kind, rows] = message;
    if (kind === "run" && handOvers.of(this.ring)?.isUninformed(to))
      return [0, rows.map((): Result => ({ outcome: "again" }))];
    const reply = await requests.request(to, this.handler, packMessage(message), { timeoutMs });
    const [figure, results] = decode(() => readResults(reply, message));
    if (kind !== "move" && this.ring.has(to)) this.#versions.set(to, figure);
    return [figure, results];
  };
}
