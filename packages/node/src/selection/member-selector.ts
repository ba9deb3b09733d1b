/**
 * Selects members by their tags: those that are alive, and the owner of a key. The selections follow the changes of the
 * member list, so that a server in a pool of thousands can call these functions for every request.
 */
import { hasBegunStop, isShell, isStarting } from "@hearsay/mesh/peers/capabilities";
import { LivingMembers } from "../members/living-members.ts";
import type { MemberSource } from "../members/member-index.ts";
import { Selection } from "./selection.ts";

/** Number of different sets of tags that are kept for each kind of selection. */
const MAX_KEPT = 100;

export interface Selectable {
  readonly name: string;
  readonly state: string;
  readonly status?: string;
  readonly stopping?: boolean;
  readonly damped?: boolean;
  readonly tags?: Readonly<Record<string, string>>;
  readonly reservedTags?: Readonly<Record<string, string>>;
}

type Tags = Readonly<Record<string, string>>;

export class MemberSelector<M extends Selectable> {
  readonly #all: Serving<M>;
  /** Without this node. */
  readonly #others: Serving<M>;
  readonly #owners: Serving<M>;

  /** @param self name of this node */
  constructor(self: string, source: MemberSource<M>) {
    const living = new LivingMembers(source);
    const servingAmong = (passes: (member: M) => boolean, isLast = isLastResort): Serving<M> => ({
      stable: byTags(living, (one) => passes(one) && !isLast(one)),
      lastResort: byTags(living, (one) => passes(one) && isLast(one)),
    });
    this.#all = servingAmong(isServing);
    this.#others = servingAmong((one) => isServing(one) && one.name !== self);
    this.#owners = servingAmong(
      (one) => !isShell(one.reservedTags),
      (one) => isStarting(one.reservedTags),
    );
  }

  /** The result of `serving`, sorted by name. */
  alive(tags: Tags, withSelf: boolean): M[] {
    return chosen(withSelf ? this.#all : this.#others, tags).members.slice();
  }

  /** Names of the owners of a key, best first. Suspects and leaving members are candidates, starting ones are the last resort, and shells are omitted. */
  owners(key: string, count: number, tags: Tags): string[] {
    return chosen(this.#owners, tags).candidates.rank(key, count);
  }
}

/** Returns the current selection for a set of tags. */
type ByTags<M extends Selectable> = (tags: Tags) => Selection<M>;
type Serving<M extends Selectable> = Readonly<Record<"stable" | "lastResort", ByTags<M>>>;

function chosen<M extends Selectable>({ stable, lastResort }: Serving<M>, tags: Tags): Selection<M> {
  const selection = stable(tags);
  return selection.size > 0 ? selection : lastResort(tags);
}

function byTags<M extends Selectable>(source: MemberSource<M>, passes: (member: M) => boolean): ByTags<M> {
  const kept = new Map<string, Selection<M>>();
  return (tags) => {
    const id = JSON.stringify(tags);
    let selection = kept.get(id);
    if (!selection) {
      if (kept.size >= MAX_KEPT) kept.clear();
      // The caller may change its object later.
      const wanted = { ...tags };
      selection = new Selection(source, (one) => passes(one) && hasTags(one, wanted));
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

/** Whether a member can own keys among the members with these tags. A ring omits a shell by its drain entry. */
export function isCandidate(member: Selectable, tags: Tags): boolean {
  return (member.state === "alive" || member.state === "suspect") && hasTags(member, tags);
}

function isLastResort({ damped, reservedTags }: Selectable): boolean {
  return damped === true || isStarting(reservedTags) || hasBegunStop(reservedTags);
}

function isServing({ state, status = "alive", stopping, reservedTags }: Selectable): boolean {
  const isStaying = state === "alive" && status === "alive" && !stopping;
  return isStaying && !isShell(reservedTags);
}

function hasTags(member: Selectable, wanted: Tags): boolean {
  const { tags = {} } = member;
  return Object.entries(wanted).every(([key, value]) => Object.hasOwn(tags, key) && tags[key] === value);
}
