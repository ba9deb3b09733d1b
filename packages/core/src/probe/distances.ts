/** The distance to each member, as its quickest round trip. Slower acks show a busy process or a full queue. */

import type { Endpoint } from "../model/endpoint.ts";
import type { Member } from "../model/member.ts";

type Place = Pick<Member, "name" | "endpoint">;

export class Distances {
  /** Key: name of the member. */
  readonly #quickest = new Map<string, { readonly endpoint: Endpoint; readonly ms: number }>();

  /** Undefined before the first measurement at the member's present address. */
  ms({ name, endpoint }: Place): number | undefined {
    const known = this.#quickest.get(name);
    return known?.endpoint.address === endpoint.address ? known.ms : undefined;
  }

  add(place: Place, ms: number): void {
    if (ms < (this.ms(place) ?? Infinity)) this.#quickest.set(place.name, { endpoint: place.endpoint, ms });
  }

  forget(name: string): void {
    this.#quickest.delete(name);
  }
}
