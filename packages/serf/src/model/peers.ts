/**
 * Finds members by their address, and picks random ones. It uses a list made from the failure detector's table at most once a
 * second, so that a message does not cost a scan of all members. Each entry is checked against the table before use. Members
 * that joined in the last second may be missing.
 */
import { type Endpoint, formatEndpoint, type MemberView, type Rng, type Swim } from "@hearsay/core";

type PeerSource = Pick<Swim, "member" | "members">;

/** Shortest time between two refreshes of the list: ms. */
const maxAgeMs = 1000;

/** Limit of members considered in one `pick`. */
const maxLooks = 64;

export class Peers {
  readonly #source: PeerSource;
  #names: string[] = [];
  #nameByAddress = new Map<string, string>();
  #madeAt = Number.NEGATIVE_INFINITY;

  constructor(source: PeerSource) {
    this.#source = source;
  }

  /**
   * Whether a member has exactly this address and port.
   * @param name the member expected there, which is checked first; or ""
   */
  isAt(to: Endpoint, name: string, now: number): boolean {
    if (name !== "" && this.#lives(name, to)) return true;
    const key = formatEndpoint(to);
    const known = this.#nameByAddress.get(key);
    if (known !== undefined && this.#lives(known, to)) return true;
    return this.#refresh(now) && this.#nameByAddress.has(key);
  }

  /** Up to `count` different members that `accept` takes, at random. */
  pick(count: number, rng: Rng, accept: (member: MemberView) => boolean, now: number): MemberView[] {
    this.#refresh(now);
    const chosen: MemberView[] = [];
    const names = this.#names;
    // A partial Fisher-Yates shuffle. `maxLooks` is enough, since usually either most members are acceptable or hardly any.
    for (let i = 0; i < names.length && i < maxLooks && chosen.length < count; i++) {
      const j = i + rng.below(names.length - i);
      const name = names[j]!;
      names[j] = names[i]!;
      names[i] = name;
      const member = this.#source.member(name);
      if (member && accept(member)) chosen.push(member);
    }
    return chosen;
  }

  #lives(name: string, at: Endpoint): boolean {
    const endpoint = this.#source.member(name)?.endpoint;
    return endpoint !== undefined && endpoint.port === at.port && endpoint.address === at.address;
  }

  /** Refreshes the list if it is old enough. Returns whether it did. */
  #refresh(now: number): boolean {
    if (now - this.#madeAt < maxAgeMs) return false;
    this.#madeAt = now;
    const all = this.#source.members();
    this.#names = all.map((member) => member.name);
    this.#nameByAddress = new Map(all.map((member) => [formatEndpoint(member.endpoint), member.name]));
    return true;
  }
}
