/** The table of a hand-over's peers. Its groups are indexes, so that the change of one peer visits no other peer. */

import type { Ranking, Shared } from "./contract.ts";
import { Peer } from "./peer.ts";

/** The peers that pass a test, in the order of their entry. */
class Group extends Set<Peer> {
  readonly passes: (peer: Peer) => boolean;

  constructor(passes: (peer: Peer) => boolean) {
    super();
    this.passes = passes;
  }

  /** Returns whether the peer is in the group. */
  file(peer: Peer): boolean {
    const isIn = this.passes(peer);
    if (isIn) this.add(peer);
    else if (this.size > 0) this.delete(peer);
    return isIn;
  }
}

/** A group whose peers are ordered for each key. */
class RankedGroup extends Group {
  #ranking: Ranking;
  /** The changes that `#ranking` lacks. */
  readonly #added = new Set<string>();
  readonly #removed = new Set<string>();

  /** @param others further names, which take part in the order */
  constructor(others: Ranking, passes: (peer: Peer) => boolean) {
    super(passes);
    this.#ranking = others;
  }

  override file(peer: Peer): boolean {
    const wasIn = this.has(peer);
    const isIn = super.file(peer);
    if (isIn === wasIn) return isIn;
    const [changes, opposite] = isIn ? [this.#added, this.#removed] : [this.#removed, this.#added];
    if (!opposite.delete(peer.name)) changes.add(peer.name);
    return isIn;
  }

  firstFor(key: string): string | undefined {
    if (this.#added.size + this.#removed.size > 0) {
      this.#ranking = this.#ranking.with(this.#added, this.#removed);
      this.#added.clear();
      this.#removed.clear();
    }
    return this.#ranking.rank(key, 1)[0];
  }
}

export class Peers {
  readonly holders = new Group(({ stay }) => stay !== undefined);
  readonly open = new Group(({ isOpen }) => isOpen);
  readonly unheard = new Group(({ stay }) => stay?.progress.is === "unheard");
  readonly provisional = new Group(({ stay }) => stay?.confirmation.is === "provisional");
  /** The peers that are out of the ring, but still release. Their order includes this node. */
  readonly exiting: RankedGroup;
  /** The peers that are settled, or have not yielded. */
  readonly below: RankedGroup;
  readonly failed = new Group(({ failedAs, isListed }) => failedAs !== undefined && isListed);
  readonly reaped = new Group(({ failedAs, isListed }) => failedAs !== undefined && !isListed);
  readonly strangers = new Group(({ isStranger }) => isStranger);
  /** The peers with a fact that counts only until this node has settled. */
  readonly witnesses = new Group((peer) => (peer.sourceTerm ?? peer.rumour ?? peer.arbitration) !== undefined);
  readonly asked = new Group(({ inquiry }) => inquiry !== undefined);
  readonly told = new Group(({ told }) => told !== undefined);
  readonly #s: Shared;
  readonly #groups: readonly Group[];
  readonly #byName = new Map<string, Peer>();
  #confirmedUntil: number | undefined;

  constructor(shared: Shared) {
    const { view, name } = shared;
    this.#s = shared;
    this.exiting = new RankedGroup(view.rankingOf([name]), ({ isOpen, isInRing }) => isOpen && !isInRing);
    this.below = new RankedGroup(
      view.rankingOf([]),
      ({ stay }) => stay !== undefined && (stay.outcome === undefined || stay.outcome === "settled"),
    );
    this.#groups = Object.values(this).filter((field) => field instanceof Group);
  }

  get all(): Peer[] {
    return [...this.#byName.values()];
  }

  /** The names of the records that have changed without `file`. An invariant says that there are none. */
  get misfiled(): string[] {
    const isMisfiled = (peer: Peer) => this.#groups.some((group) => group.has(peer) !== group.passes(peer));
    return this.all.filter(isMisfiled).map(({ name }) => name);
  }

  /** The earliest end of a confirmation. */
  get confirmedUntil(): number {
    this.#confirmedUntil ??= [...this.provisional].reduce(
      (until, { stay }) => Math.min(until, stay!.confirmedUntil),
      Number.POSITIVE_INFINITY,
    );
    return this.#confirmedUntil;
  }

  /** Whether an unheard peer delays all keys. */
  get delayAll(): boolean {
    if (this.unheard.size === 0) return false;
    for (const { stay } of this.unheard)
      if (stay?.progress.is === "unheard" && this.#s.now < stay.progress.until) return true;
    return false;
  }

  get(name: string): Peer | undefined {
    return this.#byName.get(name);
  }

  /** The member's record, or a blank one. */
  recordOf(name: string): Peer {
    return this.#byName.get(name) ?? new Peer(name);
  }

  /** Sorts a record into its groups. The table forgets a record that is in no group. */
  file(peer: Peer): void {
    let isKept = false;
    for (const group of this.#groups) if (group.file(peer)) isKept = true;
    if (isKept) this.#byName.set(peer.name, peer);
    else this.#byName.delete(peer.name);
    this.#confirmedUntil = undefined;
  }

  change(peer: Peer, fields: Partial<Peer>): void {
    this.file(Object.assign(peer, fields));
  }
}
