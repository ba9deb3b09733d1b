/**
 * Tells blocked UDP from packet loss and from lateness. The evidence is a probe that was answered only over TCP. Such a probe has
 * failed on one path for the direct ping, and on one more for each relay.
 */

/** Failed paths in a row that are more than loss. At 1 % loss they occur less than once in ten million probes. */
const pathsForBlock = 5;

/**
 * The payload of an ack over TCP from a node that is behind with reading its packets. All versions of memberlist
 * otherwise read only the sequence number of such an ack (memberlist net.go sendPingAndWaitForAck).
 */
export const unreadHint = Uint8Array.of(1);

export class BlockedPackets {
  /** Failed paths since the last ack in a packet: of all members, and of each one. */
  #ofAll = 0;
  readonly #byMember = new Map<string, number>();

  /** Adds the failed paths of a probe. Returns whether UDP between this node and the member is blocked. */
  add(name: string, paths: number): boolean {
    const ofMember = (this.#byMember.get(name) ?? 0) + paths;
    this.#byMember.set(name, ofMember);
    this.#ofAll += paths;
    return Math.max(ofMember, this.#ofAll) >= pathsForBlock;
  }

  /** Whether the member's latest ack came only over TCP. */
  has(name: string): boolean {
    return this.#byMember.has(name);
  }

  /** The member's ack has arrived in a packet, or the member is forgotten. */
  clear(name: string): void {
    this.#ofAll = 0;
    this.#byMember.delete(name);
  }
}
