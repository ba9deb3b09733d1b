/**
 * Notices devices that have the same name, as copies of one image can have. They all wake up at the time that follows from the name, so
 * their greetings arrive from several addresses within a minute. One device that changes its network has two addresses then.
 */

const windowMs = 60_000;
const leastAddresses = 3;
/** Names that are remembered at the same time. */
const maxNames = 10_000;

export class SharedNames {
  /** Addresses by name. */
  readonly #seen = new Map<string, string[]>();
  #since = Number.NEGATIVE_INFINITY;

  /** Notes a greeting. Returns the addresses when the name has proved to belong to several devices. */
  note(name: string, address: string, now: number): readonly string[] | undefined {
    if (now - this.#since >= windowMs || this.#seen.size >= maxNames) {
      this.#seen.clear();
      this.#since = now;
    }
    const addresses = this.#seen.get(name) ?? [];
    if (addresses.includes(address) || addresses.length === leastAddresses) return undefined;
    addresses.push(address);
    this.#seen.set(name, addresses);
    return addresses.length === leastAddresses ? addresses : undefined;
  }
}
