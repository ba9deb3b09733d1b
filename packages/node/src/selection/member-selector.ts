/**
 * Selects members by their tags: those that are alive, and the owner of a key. The selections follow the changes of the
 * member list, so that a server in a pool of thousands can call these functions for every request.
 */
import { hasBegunStop, isShell, isStarting } from "@hearsay/mesh/peers/capabilities";
import { LivingMembers } from "../members/living-members.ts";
import type { MemberSource } from "../members/member-index.ts";
import { hasTags, ownerRule, type Tagged, withLastResort } from "./owner-rule.ts";
import { OwnerSelection } from "./owner-selection.ts";
import { Selection } from "./selection.ts";

/** Number of different sets of tags that are kept for each kind of selection. Each holds a list of its members. */
const MAX_KEPT = 100;

export interface Selectable extends Tagged {
  readonly name: string;
  readonly state: string;
  readonly status?: string;
  readonly stopping?: boolean;
  readonly damped?: boolean;
}

type Tags = Readonly<Record<string, string>>;

export class MemberSelector<M extends Selectable> {
  readonly #self: string;
  readonly #all: Serving<M>;
  /** Without this node. */
  readonly #others: Serving<M>;
  readonly #owners: ByTags<OwnerSelection<M>>;

  /** @param self name of this node */
  constructor(self: string, source: MemberSource<M>) {
    this.#self = self;
    const living = new LivingMembers(source);
    const among = (passes: (member: M) => boolean) =>
      byTags((tags) => new Selection(living, (one) => passes(one) && hasTags(one, tags)));
    const servingAmong = (passes: (member: M) => boolean): Serving<M> => ({
      stable: among((one) => passes(one) && !isLastResort(one)),
      lastResort: among((one) => passes(one) && isLastResort(one)),
    });
    this.#all = servingAmong(isServing);
    this.#others = servingAmong((one) => isServing(one) && one.name !== self);
    this.#owners = byTags((tags) => new OwnerSelection<M>(living, ownerRule(tags)));
  }

  /** The result of `serving`, sorted by name. */
  alive(tags: Tags, withSelf: boolean): M[] {
    return chosen(withSelf ? this.#all : this.#others, tags).members.slice();
  }

  /**
   * Names of the owners of a key, best first: see `ownerRule`.
   * @param isResuming see `NodePort.isResuming`
   */
  owners(key: string, count: number, tags: Tags, isResuming = false): string[] {
    const { candidates } = this.#owners(tags);
    return (isResuming ? withLastResort(candidates, this.#self) : candidates).rank(key, count);
  }
}

/** Returns the current selection for a set of tags. */
type ByTags<S> = (tags: Tags) => S;
type Serving<M extends Selectable> = Readonly<Record<"stable" | "lastResort", ByTags<Selection<M>>>>;

function chosen<M extends Selectable>({ stable, lastResort }: Serving<M>, tags: Tags): Selection<M> {
  const selection = stable(tags);
  return selection.size > 0 ? selection : lastResort(tags);
}

function byTags<S extends { update(): unknown }>(select: (tags: Tags) => S): ByTags<S> {
  const kept = new Map<string, S>();
  return (tags) => {
    const id = JSON.stringify(tags);
    let selection = kept.get(id);
    if (!selection) {
      if (kept.size >= MAX_KEPT) kept.clear();
      // The caller may change its object later.
      selection = select({ ...tags });
      kept.set(id, selection);
    }
    selection.update();
    return selection;
  };
}

/**
 * The members to send requests to: alive, neither suspect nor leaving nor stopping, and no shell.
 * A member that is damped, is starting, or has begun its graceful stop, is the last resort.
 * @param except name of a member to leave out
 */
export function serving<M extends Selectable>(members: readonly M[], tags: Tags, except: string | undefined): M[] {
  const all = members.filter((m) => isServing(m) && m.name !== except && hasTags(m, tags));
  const stable = all.filter((member) => !isLastResort(member));
  return stable.length > 0 ? stable : all;
}

function isLastResort({ damped, reservedTags }: Selectable): boolean {
  return damped === true || isStarting(reservedTags) || hasBegunStop(reservedTags);
}

export function isServing({ state, status = "alive", stopping, reservedTags }: Selectable): boolean {
  const isStaying = state === "alive" && status === "alive" && !stopping;
  return isStaying && !isShell(reservedTags);
}
