/**
 * The wait for the other members of a common start. Each member counts itself as serving before it learns that the others serve, and
 * would own every key meanwhile. In a deploy, the earlier members own most keys, so no newcomer waits for another.
 */

import { isShell, isStarting } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "../api/api.ts";
import { MemberIndex } from "../members/member-index.ts";
import { hasTags } from "../selection/owner-rule.ts";
import type { NodePort } from "./node-port.ts";

/** Longest wait: ms. Higher values cover slower members, but a member that hangs in its start then delays the others for longer. */
const COMMON_START_MS = 1000;
/**
 * The same if an earlier member shares a tag with this node, as in a deploy that changes a version tag: ms. It covers a round of gossip,
 * so a slower member learns that this node serves before it serves itself.
 */
const BESIDE_RELATED_MS = 250;

type Tags = Member["tags"];
type AwaitedMember = { readonly name: string; readonly limitMs: number };

export class CommonStart {
  readonly #port: NodePort;
  readonly #self: string;
  /** Undefined once the wait is over. */
  #starting: MemberIndex<Member, Member> | undefined;
  /** The members that this node has seen starting. All others served before this node joined. */
  readonly #newcomers = new Set<string>();
  /** Monotonic ms. */
  #beganAt: number | undefined;
  /** A member that was awaited at the latest check. */
  #awaited: AwaitedMember | undefined;

  /** @param self name of this node */
  constructor(port: NodePort, self: string) {
    this.#port = port;
    this.#self = self;
    this.#starting = new MemberIndex(port, (one) => (isStarting(one.reservedTags) ? one : undefined), ["alive"]);
  }

  /** Records the members that are starting. To be called after changes of the member list, until this node has the pool's data. */
  observe(): void {
    // Most nodes start alone, and need not read the members of a large pool.
    if (this.#port.hasStartingPeer === false && this.#newcomers.size === 0) return;
    for (const { name } of this.#starting?.update() ?? []) this.#newcomers.add(name);
  }

  /** The remaining time of the wait, unless a member changes: ms. 0: the wait is over for good. The first call begins it. */
  leftMs(): number {
    if (!this.#starting) return 0;
    this.observe();
    const now = this.#port.scheduler.time.now();
    const starting = this.#starting.values;
    this.#beganAt ??= now;
    if (!this.#awaited || !starting.has(this.#awaited.name)) this.#awaited = this.#findAwaited(starting);
    const leftMs = this.#awaited ? this.#beganAt + this.#awaited.limitMs - now : 0;
    if (leftMs > 0) return Math.ceil(leftMs);
    this.#starting = undefined;
    this.#newcomers.clear();
    return 0;
  }

  /** Finds a starting member that may share a ring with this node in which no earlier member serves. */
  #findAwaited(starting: ReadonlyMap<string, Member>): AwaitedMember | undefined {
    // A node that is still the last resort itself agrees with the other starting members.
    if (starting.size === 0 || starting.has(this.#self)) return undefined;
    const own = Object.entries(this.#port.member(this.#self)!.tags);
    const sharedWith = ({ tags }: Member): Tags =>
      Object.fromEntries(own.filter(([key, value]) => tags[key] === value));
    const isEarlier = ({ name, reservedTags }: Member) =>
      name !== this.#self && !this.#newcomers.has(name) && !isShell(reservedTags);
    const earlier = this.#port.members(["alive"]).filter(isEarlier);
    const isServed = (ring: Tags) => earlier.some((member) => hasTags(member, ring));
    const awaited = [...starting.values()].findLast((member) => !isServed(sharedWith(member)));
    const isRelated = own.some(([key, value]) => isServed({ [key]: value }));
    return awaited && { name: awaited.name, limitMs: isRelated ? BESIDE_RELATED_MS : COMMON_START_MS };
  }
}
