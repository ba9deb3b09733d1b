/**
 * Table of the members that support the extensions: their addresses, capabilities and liveness.
 */
import { type Endpoint, type MemberView, NameMap, NameTable, PeerList, type Swim } from "@hearsay/core";

/** Never changed but replaced, so that several tables can share it. */
export interface CapablePeer {
  readonly name: string;
  readonly endpoint: Endpoint;
  /** Capability letters, see `Capability`. */
  readonly can: string;
  readonly alive: boolean;
}

/** The latest records of a pool's members, for several machines in one process: they keep equal ones only once. */
export class SeenPeers {
  readonly #latest = new Map<string, CapablePeer>();

  /** Returns the record that was seen before, if it is equal. */
  shared(peer: CapablePeer): CapablePeer {
    const seen = this.#latest.get(peer.name);
    if (seen && isSamePeer(seen, peer)) return seen;
    this.#latest.set(peer.name, peer);
    return peer;
  }
}

/** Names of the live members with a capability. */
interface Living {
  /** The capabilities. In most pools all members have the same ones, so that few lists are needed. */
  letters: string;
  readonly names: PeerList<string>;
}

export class CapablePeers {
  readonly #all: NameMap<CapablePeer>;
  readonly #names: NameTable;
  /** Cache. */
  #living: Living[] = [];

  constructor(names = new NameTable()) {
    this.#all = new NameMap(names);
    this.#names = names;
  }

  find(name: string): CapablePeer | undefined {
    return this.#all.get(name);
  }

  /** Names of all peers, dead ones included. */
  names(): IterableIterator<string> {
    return this.#all.keys();
  }

  /** Number of peers with this capability, dead ones included. */
  count(letter: string): number {
    return this.#all.keysWhere(({ can }) => can.includes(letter)).length;
  }

  /** Adds or replaces a peer. Returns whether anything changed. */
  set(peer: CapablePeer): boolean {
    const before = this.#all.get(peer.name);
    if (before && isSamePeer(before, peer)) return false;
    this.#all.set(peer.name, peer);
    this.#updateLiving(before, peer);
    return true;
  }

  delete(name: string): boolean {
    this.#updateLiving(this.#all.get(name), undefined);
    return this.#all.delete(name);
  }

  /** The lists are updated in place: after a crash, every member does this at the same moment. */
  #updateLiving(before: CapablePeer | undefined, after: CapablePeer | undefined): void {
    let areValid = true;
    for (const living of this.#living) {
      const was = countOf(before, living.letters);
      const is = countOf(after, living.letters);
      const isWhole = (count: number) => count === 0 || count === living.letters.length;
      const isReturn = was === 0 && is > 0 && before !== undefined;
      if (!isWhole(was) || !isWhole(is) || (isReturn && living.names.isShort)) {
        // The letters need different lists from now on, or the member takes its earlier place.
        living.letters = "";
        areValid = false;
      } else if (was > is) living.names.remove(before!.name);
      else if (is > was) living.names.add(after!.name);
    }
    if (!areValid) this.#living = this.#living.filter(({ letters }) => letters !== "");
  }

  /** Names of the live peers with this capability; in a small pool, in the order of the table. The array is valid until the next change. */
  living(letter: string): readonly string[] {
    for (const { letters, names } of this.#living) if (letters.includes(letter)) return names.items;
    const names: string[] = [];
    for (const peer of this.#all.values()) if (countOf(peer, letter) > 0) names.push(peer.name);
    const same = this.#living.find((other) => this.#hasExactly(other, names));
    if (same === undefined) this.#living.push({ letters: letter, names: new PeerList(this.#names, String, names) });
    else same.letters += letter;
    return same?.names.items ?? names;
  }

  #hasExactly({ letters, names: { items } }: Living, names: readonly string[]): boolean {
    return items.length === names.length && names.every((name) => countOf(this.find(name), letters) > 0);
  }
}

/** The member if it is alive or suspect. */
export function livingMember(swim: Pick<Swim, "member">, name: string): MemberView | undefined {
  const member = swim.member(name);
  return member?.state === "alive" || member?.state === "suspect" ? member : undefined;
}

/** Whether a peer is alive and has a capability. */
export function isAble(peer: CapablePeer | undefined, letter: string): peer is CapablePeer {
  return peer?.alive === true && peer.can.includes(letter);
}

/** For how many of these capabilities the member is listed. */
function countOf(peer: CapablePeer | undefined, letters: string): number {
  if (peer?.alive !== true) return 0;
  let count = 0;
  for (const letter of letters) if (peer.can.includes(letter)) count++;
  return count;
}

function isSamePeer(a: CapablePeer, b: CapablePeer): boolean {
  return (
    a.alive === b.alive &&
    a.can === b.can &&
    a.endpoint.port === b.endpoint.port &&
    a.endpoint.address === b.endpoint.address
  );
}
