/** Storage of a node's member list: by name and by index. */
import type { Member } from "../model/member.ts";

/** `MemberMap` is the implementation for one node. Many nodes in one process may use stores that share equal members. */
export interface MemberStore {
  readonly length: number;
  get(name: string): Member | undefined;
  /** The member at an index: 0 … length - 1. */
  at(index: number): Member;
  /** Replaces the member of this name, or adds it at the end. */
  set(member: Member): void;
  /** Swaps the members at two indexes. */
  swap(i: number, j: number): void;
  /** Removes the members that `keep` returns false for. Calls it in the order of the indexes. */
  filter(keep: (member: Member) => boolean): void;
}

export class MemberMap implements MemberStore {
  readonly #byName = new Map<string, Member>();
  #order: string[] = [];

  constructor(members: Iterable<Member> = []) {
    for (const member of members) this.set(member);
  }

  get length(): number {
    return this.#order.length;
  }

  get(name: string): Member | undefined {
    return this.#byName.get(name);
  }

  at(index: number): Member {
    return this.#byName.get(this.#order[index]!)!;
  }

  set(member: Member): void {
    if (!this.#byName.has(member.name)) this.#order.push(member.name);
    this.#byName.set(member.name, member);
  }

  swap(i: number, j: number): void {
    const name = this.#order[i]!;
    this.#order[i] = this.#order[j]!;
    this.#order[j] = name;
  }

  filter(keep: (member: Member) => boolean): void {
    this.#order = this.#order.filter((name) => {
      const isKept = keep(this.#byName.get(name)!);
      if (!isKept) this.#byName.delete(name);
      return isKept;
    });
  }
}
