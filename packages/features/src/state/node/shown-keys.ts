/**
 * The members' own keys as a program sees them: without the keys of members that are failed or have left. The replica keeps those keys,
 * because the same process may return, and because roll-outs read the reports of departed members.
 *
 * Keys are hidden and shown again in a microtask after the member's event. The event's listeners have run by then, and the port has
 * reported all its changes, so the replica holds exactly the keys that the watchers know.
 */

import type { NodePort } from "@hearsay/node/port/node-port";
import { noKeys, type SortedKeys } from "../protocol/maps/key-index.ts";
import type { RawChange, StatePort, StoredKey } from "./state-port.ts";

export class ShownKeys {
  readonly #port: StatePort;
  readonly #members: Pick<NodePort, "member">;
  readonly #report: (change: RawChange) => void;
  /** Whether the keys are hidden from watchers, for each member that has had keys. */
  readonly #hidden = new Map<string, boolean>();
  /** The members whose status may have changed since the last review. */
  readonly #changed = new Set<string>();

  /** @param report receives the changes of the shown keys. Hidden keys are reported as deleted, and as new when they return */
  constructor(port: StatePort, members: Pick<NodePort, "member">, report: (change: RawChange) => void) {
    this.#port = port;
    this.#members = members;
    this.#report = report;
    port.listen({
      changed: (change) => {
        if (!this.#isHidden(change.member)) report(change);
      },
    });
  }

  get(member: string, key: string): Uint8Array | undefined {
    return this.#isReadable(member) ? this.#port.get(member, key) : undefined;
  }

  keysOf(member: string): SortedKeys<StoredKey> {
    return this.#isReadable(member) ? this.#port.keysOf(member) : noKeys;
  }

  /** The names of the members with readable keys, sorted. */
  members(): string[] {
    return [...this.#port.owners()].filter((member) => this.keysOf(member).size > 0).sort();
  }

  /** The members whose keys a new watch begins with. The keys of a member that has just returned follow as changes. */
  watchedMembers(): string[] {
    return this.members().filter((member) => !this.#isHidden(member));
  }

  onMemberChange(member: string): void {
    if (!this.#hidden.has(member)) return;
    if (this.#changed.size === 0) void Promise.resolve().then(() => this.#review());
    this.#changed.add(member);
  }

  /** A listener of `member-join` can already read the keys of a member that has returned. */
  #isReadable(member: string): boolean {
    return !this.#hidden.get(member) || (this.#changed.has(member) && !this.#hasDeparted(member));
  }

  /** A member's first keys can arrive after its failure. */
  #isHidden(member: string): boolean {
    if (!this.#hidden.has(member) && this.#members.member(member)) this.#hidden.set(member, this.#hasDeparted(member));
    return this.#hidden.get(member) ?? false;
  }

  #hasDeparted(member: string): boolean {
    const status = this.#members.member(member)?.status;
    return (status === "failed" || status === "left") && member !== this.#port.name;
  }

  #review(): void {
    for (const member of this.#changed) {
      this.#changed.delete(member);
      const hasDeparted = this.#hasDeparted(member);
      if (hasDeparted !== this.#isHidden(member)) this.#setHidden(member, hasDeparted);
      if (!this.#members.member(member)) this.#hidden.delete(member);
    }
  }

  #setHidden(member: string, isHidden: boolean): void {
    this.#hidden.set(member, isHidden);
    const time = this.#port.date();
    for (const { key, value } of this.#port.keysOf(member).select()) {
      const change = { member, key, isLocal: false, time };
      if (isHidden) this.#report({ ...change, before: value, after: undefined });
      // A listener's call can make the replica remove keys, such as expired ones.
      else if (this.#port.get(member, key)) this.#report({ ...change, before: undefined, after: value });
    }
  }
}
