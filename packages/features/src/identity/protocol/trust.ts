/**
 * Trust: which public key a member's name belongs to. The first rule that applies decides:
 *
 *   - A revoked key has no name.
 *   - A name in the list of keys has that key.
 *   - With an authority, the name has the key of the latest valid ticket (`ticket.ts`).
 *   - Otherwise it has the first key with which a member proves itself to this node ("trust on first use").
 *
 * Keys that are not listed are forgotten when the member is removed from the member list.
 */
import type { RefusalReason } from "@hearsay/mesh/model/types";

export interface TrustSettings {
  /** Public keys by member name. Default none. */
  readonly keys: Readonly<Record<string, string>>;
  /** Public key of the authority that admits members. Default none. */
  readonly authority: string | undefined;
  /** Without an authority: accept names that are not in `keys`, with the first key that they use. Default true. */
  readonly firstUse: boolean;
  /** Keys that no member may use, for example because they were stolen. Default none. */
  readonly revoked: readonly string[];
  /** Names of members without a key, such as Serf's agents. Any holder of the pool's key can speak about them. Default none. */
  readonly unsigned: readonly string[];
}

interface LearnedKey {
  readonly key: string;
  /** End of the ticket's validity: ms since 1970; 0 without a ticket. */
  readonly until: number;
}

/** The key of a member's name. */
export interface KnownKey extends LearnedKey {
  readonly name: string;
  /** Whether the name is in the list of keys. */
  readonly isListed: boolean;
}

export class Trust {
  readonly authority: string | undefined;
  /** The names whose key was replaced or revoked, and the names that newly need a key. The reader empties the set. */
  readonly withdrawn = new Set<string>();
  #listed: ReadonlyMap<string, string>;
  #unsigned: ReadonlySet<string>;
  /** Keys that the authority has revoked. */
  readonly #revoked = new Set<string>();
  /** Keys that the settings revoke. */
  #refused: ReadonlySet<string>;
  readonly #firstUse: boolean;
  readonly #learned = new Map<string, LearnedKey>();

  constructor({ keys = {}, authority, firstUse = true, revoked = [], unsigned = [] }: Partial<TrustSettings> = {}) {
    this.authority = authority;
    this.#listed = new Map(Object.entries(keys));
    this.#refused = new Set(revoked);
    this.#unsigned = new Set(unsigned);
    this.#firstUse = firstUse;
  }

  /** Replaces the lists. Under first-use trust, a living member that is no longer listed keeps its key as a learned one. */
  setLists({ keys, revoked, unsigned }: TrustSettings, isLiving: (name: string) => boolean): void {
    const [known, wereUnsigned] = [this.known(), this.#unsigned];
    if (this.#firstUse && this.authority === undefined) {
      for (const [name, key] of this.#listed) if (isLiving(name)) this.#learned.set(name, { key, until: 0 });
    }
    this.#listed = new Map(Object.entries(keys));
    this.#refused = new Set(revoked);
    this.#unsigned = new Set(unsigned);
    for (const [name, { key }] of this.#learned) {
      if (this.#listed.has(name) || this.isUnsigned(name) || this.isRevoked(key)) this.#learned.delete(name);
    }
    for (const { name, key } of known) if (this.keyOf(name) !== key) this.withdrawn.add(name);
    for (const name of wereUnsigned) if (!this.isUnsigned(name)) this.withdrawn.add(name);
  }

  /** The key that this name belongs to; undefined if none is known, or if it is revoked. */
  keyOf(name: string): string | undefined {
    const key = this.#listed.get(name) ?? this.#learned.get(name)?.key;
    return key === undefined || this.isRevoked(key) ? undefined : key;
  }

  /** The names that belong to a key. */
  namesOf(key: string): readonly string[] {
    return this.known().flatMap((known) => (known.key === key ? known.name : []));
  }

  /** The names that have a key, in no particular order. */
  known(): readonly KnownKey[] {
    const listed = Array.from(this.#listed, ([name, key]) => ({ name, key, until: 0, isListed: true }));
    const learned = Array.from(this.#learned, ([name, { key, until }]) => ({ name, key, until, isListed: false }));
    return [...listed, ...learned].filter(({ key }) => !this.isRevoked(key));
  }

  /** All revoked keys. */
  revoked(): readonly string[] {
    return [...new Set([...this.#refused, ...this.#revoked])];
  }

  /** Revokes a key for good. Its names are released, unless they are listed. */
  revoke(key: string): void {
    for (const name of this.namesOf(key)) {
      this.#learned.delete(name);
      this.withdrawn.add(name);
    }
    this.#revoked.add(key);
  }

  isRevoked(key: string): boolean {
    return this.#revoked.has(key) || this.#refused.has(key);
  }

  /** Whether a name that is not listed can be admitted, by a ticket or on first use. */
  get admitsUnlisted(): boolean {
    return this.#firstUse || this.authority !== undefined;
  }

  /** Whether a member of this name needs no key. */
  isUnsigned(name: string): boolean {
    return this.#unsigned.has(name);
  }

  /**
   * Decides whether a member that has proven to have this key may use the name, and remembers the key.
   * @param until end of the valid ticket that it has shown: ms since 1970; 0 for none
   */
  admit(name: string, key: string, until: number): boolean {
    if (this.isRevoked(key)) return false;
    const listed = this.#listed.get(name);
    if (listed !== undefined) return listed === key;
    const learned = this.#learned.get(name);
    const isSame = learned?.key === key;
    const mayUse =
      this.authority === undefined
        ? isSame || (learned === undefined && this.#firstUse)
        : until > 0 && (isSame || until > (learned?.until ?? 0));
    if (mayUse) this.#learned.set(name, { key, until });
    if (mayUse && learned && !isSame) this.withdrawn.add(name);
    return mayUse;
  }

  /**
   * Why `admit` has refused a key.
   * @param ticketProblem why the ticket is not valid; undefined if it is, and without an authority
   */
  refusalOf(name: string, key: string, ticketProblem: RefusalReason | undefined): RefusalReason {
    if (this.isRevoked(key)) return "revoked";
    if (this.#listed.has(name)) return "other-key";
    return ticketProblem ?? (this.#learned.has(name) ? "other-key" : "not-listed");
  }

  /** Binds a name to a key without a decision: this node's own name, and members that it starts with. */
  bind(name: string, key: string): void {
    if (!this.#listed.has(name)) this.#learned.set(name, { key, until: 0 });
  }

  /** Releases a name whose key is not listed. */
  release(name: string): void {
    this.#learned.delete(name);
  }
}
