/** Members of a pool that share the records of roll-outs at once, in virtual time and without a network. */

import type { StatePort, StoredShared } from "@hearsay/features/state/node/state-port";
import type { Member } from "@hearsay/node/api/api";
import { realDisk } from "@hearsay/node/disk/disk";
import { FakeTime } from "../../../../../node/src/testing/fake-time.ts";
import { Guard } from "../model/guard.ts";
import { type Records, recordsOf } from "../model/records.ts";
import type { OperatorContext } from "../operator.ts";

export class FakeRecords {
  readonly time = new FakeTime();
  readonly shared = new Map<string, StoredShared>();
  readonly members = new Map<string, Pick<Member, "name" | "status"> & Partial<Member>>();
  /** Called for each written shared key. */
  onChange: (key: string) => void = () => {};
  /** The error of each write. */
  failure: Error | undefined;
  readonly #own = new Map<string, Map<string, Uint8Array>>();

  /** Adds a member, or changes its status. Returns the records as it sees them. */
  join(name: string, status: Member["status"] = "alive"): Records {
    this.members.set(name, { name, status });
    return recordsOf(this.port(name), () => [...this.members.values()]);
  }

  port(name: string): StatePort {
    const own = this.#own.get(name) ?? new Map<string, Uint8Array>();
    this.#own.set(name, own);
    const write = async (act: () => unknown) => {
      if (this.failure) throw this.failure;
      act();
    };
    const port: Partial<StatePort> = {
      name,
      maxValueBytes: 10_000,
      date: () => new Date(this.time.wallNow()),
      getShared: (key) => this.shared.get(key),
      setShared: (key, value) =>
        write(() => {
          this.shared.set(key, { key, value, writer: name, ms: this.time.wallNow() });
          this.onChange(key);
        }),
      deleteShared: async (key) => this.shared.delete(key),
      saveState: async () => {},
      reservedEntries: () => this.shared.values(),
      get: (owner, key) => this.#own.get(owner)?.get(key),
      set: (key, value) => write(() => own.set(key, value)),
      delete: async (key) => own.delete(key),
    };
    return port as StatePort;
  }
}

/** An operator with a right clock and no key. */
export const operatorOf = (records: Records): OperatorContext => ({
  records,
  logger: undefined,
  checkClock: async () => {},
  sign: async () => undefined,
});

/** The parts of a device's context for a device without operators that never sleeps. */
export const plainDevice = (time: FakeTime) => ({
  guard: new Guard({ operators: () => undefined, path: undefined, disk: realDisk, logger: undefined }),
  awakeMs: () => time.now(),
});
