/**
 * Registry of the process generations of all owners, and of their short names in heartbeats: a u32 hash of owner and
 * generation. If two generations have the same hash, their heartbeats are sent with the full name. A node that knows
 * only one of the two attributes the short heartbeats of both to the one it knows, until it has received both
 * maps.
 */
import { finish, hashNumber, hashText } from "@hearsay/mesh/peers/hash";
import type { OwnerMap } from "./owner-map.ts";

/** One generation of an owner with the state of its heartbeats. `map.heartbeat` is the last accepted value. */
export interface ProcessGeneration {
  readonly map: OwnerMap;
  readonly generation: number;
  /** u32. */
  readonly hash: number;
  /** When the last heartbeat was accepted: monotonic ms; -Infinity before the first. */
  heardAt: number;
  /** An implausible heartbeat that was refused; 0 for none. */
  refusedHeartbeat: number;
  /** Position in the heartbeat queue, if its heartbeat is waiting to be sent. */
  line: Set<ProcessGeneration> | undefined;
}

export class ProcessGenerations {
  readonly #byOwner = new Map<string, ProcessGeneration>();
  /** Nearly each hash has one generation. */
  readonly #byHash = new Map<number, readonly ProcessGeneration[]>();

  /** Registers the map's current generation and ends the owner's previous one. */
  begin(map: OwnerMap): void {
    const former = this.#byOwner.get(map.owner);
    if (former?.map === map && former.generation === map.generation) return;
    if (former !== undefined) this.end(map.owner);
    const { owner, generation } = map;
    const hash = generationHash(owner, generation);
    const processGeneration: ProcessGeneration = {
      map,
      generation,
      hash,
      heardAt: Number.NEGATIVE_INFINITY,
      refusedHeartbeat: 0,
      line: undefined,
    };
    this.#byOwner.set(owner, processGeneration);
    this.#byHash.set(hash, [...(this.#byHash.get(hash) ?? []), processGeneration]);
  }

  /** Removes an owner that was forgotten or no longer takes part in exchanges. */
  end(owner: string): void {
    const processGeneration = this.#byOwner.get(owner);
    if (processGeneration === undefined) return;
    this.#byOwner.delete(owner);
    processGeneration.line?.delete(processGeneration);
    processGeneration.line = undefined;
    const { hash } = processGeneration;
    const others = this.#byHash.get(hash)!.filter((other) => other !== processGeneration);
    if (others.length > 0) this.#byHash.set(hash, others);
    else this.#byHash.delete(hash);
  }

  of(owner: string): ProcessGeneration | undefined {
    return this.#byOwner.get(owner);
  }

  /** The generation with this hash. "ambiguous" if there are several. */
  find(hash: number): ProcessGeneration | "ambiguous" | undefined {
    const all = this.#byHash.get(hash);
    return all && all.length > 1 ? "ambiguous" : all?.[0];
  }
}

/** u32 over the owner's name and generation. */
export function generationHash(owner: string, generation: number): number {
  return finish(hashNumber(generation, hashText(owner)));
}
