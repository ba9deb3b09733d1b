/**
 * Initial member lists for nodes that start in an existing pool. Thousands of nodes share the member objects; each node
 * stores only its own order and its own changes.
 */
import { addressText, type Endpoint, emptyBytes, type Member, MemberState, type MemberStore } from "@hearsay/core";

/** A living member, from a snapshot or an experiment. */
export interface KnownMember {
  readonly name: string;
  /** 4 or 16 bytes. */
  readonly addr: Uint8Array;
  readonly port: number;
  /** Address for packets to the member. Default: made from `addr` and `port`. */
  readonly endpoint?: Endpoint;
  /** Default none. */
  readonly meta?: Uint8Array;
  /** Six version bytes (`vsn`). */
  readonly vsn: Uint8Array;
  /** At least 1. */
  readonly incarnation: number;
}

export class KnownMembers {
  readonly list: readonly Member[];
  /** 0 … length - 1: the initial order of each store. */
  readonly order: Uint32Array;
  readonly #byName: ReadonlyMap<string, Member>;

  /** @param since when the members became alive, as nodes see it: ms */
  constructor(known: readonly KnownMember[], since: number) {
    this.list = known.map(({ name, addr, port, endpoint, meta = emptyBytes, vsn, incarnation }) => {
      const to = endpoint ?? { address: addressText(addr), port };
      return { name, incarnation, state: MemberState.alive, addr, port, endpoint: to, meta, vsn, since };
    });
    this.order = Uint32Array.from(this.list.keys());
    this.#byName = new Map(this.list.map((member) => [member.name, member]));
  }

  get(name: string): Member | undefined {
    return this.#byName.get(name);
  }

  /** A member list for one more node. */
  store(): MemberStore {
    return new SharedMembers(this);
  }
}

class SharedMembers implements MemberStore {
  readonly #known: KnownMembers;
  /** Members that differ from the shared ones; null for removed members. Undefined until the first change. */
  #changed: Map<string, Member | null> | undefined;
  /** Names of members that are not in the shared list. */
  readonly #added: string[] = [];
  /** Indexes into the shared list; from its length on, indexes into `#added`. */
  #order: Uint32Array;
  #length: number;

  constructor(known: KnownMembers) {
    this.#known = known;
    this.#order = known.order.slice();
    this.#length = known.list.length;
  }

  get length(): number {
    return this.#length;
  }

  get(name: string): Member | undefined {
    const changed = this.#changed?.get(name);
    return changed === undefined ? this.#known.get(name) : (changed ?? undefined);
  }

  at(index: number): Member {
    const { list } = this.#known;
    const number = this.#order[index]!;
    if (number >= list.length) return this.get(this.#added[number - list.length]!)!;
    const known = list[number]!;
    return this.#changed?.get(known.name) ?? known;
  }

  set(member: Member): void {
    if (this.get(member.name) === undefined) {
      if (this.#length === this.#order.length) {
        const larger = new Uint32Array(Math.ceil(1.25 * this.#length) + 16);
        larger.set(this.#order);
        this.#order = larger;
      }
      this.#order[this.#length++] = this.#known.list.length + this.#added.push(member.name) - 1;
    }
    this.#change(member.name, member);
  }

  swap(i: number, j: number): void {
    const number = this.#order[i]!;
    this.#order[i] = this.#order[j]!;
    this.#order[j] = number;
  }

  filter(keep: (member: Member) => boolean): void {
    let kept = 0;
    for (let i = 0; i < this.#length; i++) {
      const member = this.at(i);
      if (keep(member)) this.#order[kept++] = this.#order[i]!;
      else this.#change(member.name, null);
    }
    this.#length = kept;
  }

  #change(name: string, member: Member | null): void {
    this.#changed ??= new Map();
    this.#changed.set(name, member);
  }
}
