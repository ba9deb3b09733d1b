/** The owners of one cache as a caller sees them: their ring, the requests to them, and the versions of their tables. */

import crypto from "node:crypto";
import type { Member } from "@hearsay/node/api/api";
import { readyAloneReason } from "@hearsay/node/engine/ready-alone";
import { MemberIndex } from "@hearsay/node/members/member-index";
import { findSorted } from "@hearsay/node/members/sorted-lists";
import { Selection } from "@hearsay/node/selection";
import { holdingTerm } from "../../ring/node/holders.ts";
import type { NodeRing, RingHost } from "../../ring/node/node-ring.ts";
import { packMessage, type Result, readResults, type Send } from "./messages.ts";

/** From this revision on, the version of a table rises with time. */
const CLOCK_REVISION = 7;

/** The living members that have a term, sorted by name. Immutable. */
export type Terms = readonly Member[];

export class Owners {
  readonly ring: NodeRing;
  /** The name of the cache's requests. */
  readonly handler: string;
  readonly #host: RingHost;
  readonly #versions = new Map<string, number>();
  readonly #holders: Selection<Member>;
  /** Includes the terms of failed members. */
  readonly #listedTerms: MemberIndex<Member, string>;

  constructor(host: RingHost, name: string) {
    this.#host = host;
    this.ring = host.namedRing(`cache ${name}`);
    const termOf = (member: Member) => holdingTerm(member, this.ring.id);
    this.#holders = new Selection<Member>(host.living, (member) => termOf(member) !== undefined);
    this.#listedTerms = new MemberIndex(host.node, termOf, ["alive", "leaving", "failed"]);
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
    this.#listedTerms.update();
    return this.#listedTerms.values.size === 0;
  }

  get terms(): Terms {
    this.#holders.update();
    return this.#holders.members;
  }

  /** Whether an owner has begun, and another one has ended, since `before`. The new one may know nothing of the other's writes. */
  isSuccessor(owner: string, before: Terms): boolean {
    const termIn = (terms: Terms, name: string) => holdingTerm(findSorted(terms, name), this.ring.id);
    const hasChanged = (name: string) => name !== this.#host.name && termIn(before, name) !== termIn(this.terms, name);
    return hasChanged(owner) && before.some(({ name }) => hasChanged(name));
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
