/**
 * Joins a new bridge with the chosen bridges of its zone that the upper pool does not list. Behind a broken link, no seed may answer,
 * and a lone bridge stays silent.
 *
 * The search assumes that the colleagues use this bridge's port. That port may belong to another federation, which a join would merge
 * with this one. So a colleague must first answer a ping with its name.
 */
import type { Endpoint } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { upperName } from "@hearsay/mesh/peers/scope-names";
import { rankOf } from "./ranking.ts";
import type { LevelsHost } from "./types.ts";

/** Time between two searches of a lone bridge: ms. */
const searchMs = 10_000;
/** Time between the pings and the joins: ms. The next search joins a colleague that answers later. */
const answerMs = 1000;
/** Above the sequence numbers of probes and of a roll call. Each search uses the same ones, so the table of pings is bounded. */
const firstSeqNo = 5 * 2 ** 29;

interface SearchOptions {
  readonly zone: string;
  /** Number of bridges that the zone chooses. */
  readonly bridges: number;
  readonly host: LevelsHost;
}

export class ColleagueSearch {
  readonly #options: SearchOptions;
  readonly #answered = new Map<string, Endpoint>();
  #pingAt = Number.POSITIVE_INFINITY;
  #joinAt = Number.POSITIVE_INFINITY;

  constructor(options: SearchOptions) {
    this.#options = options;
  }

  startAt(time: number): void {
    this.#pingAt = time;
  }

  nextDeadline(): number {
    return Math.min(this.#pingAt, this.#joinAt);
  }

  handleTimeout(now: number): void {
    const { host } = this.#options;
    const { upper } = host;
    if (now >= this.#joinAt) {
      this.#joinAt = Number.POSITIVE_INFINITY;
      if (upper) for (const to of this.#answered.values()) host.run(upper, (at) => upper.join(to, at));
      this.#answered.clear();
    }
    if (now >= this.#pingAt) {
      this.#pingAt = upper?.swim.aliveCount === 1 ? now + searchMs : Number.POSITIVE_INFINITY;
      if (upper) this.#ping(upper, now);
    }
  }

  #ping(upper: ExtendedSerf, now: number): void {
    const { host, zone, bridges } = this.#options;
    const { lower } = host;
    const own = upper.swim.endpoint;
    const able = lower.scope.peers.living(Capability.bridges);
    const candidates = [lower.name, ...able];
    const chosen = able.filter((one) => rankOf(one, candidates, 0, bridges) < bridges);
    for (const [i, member] of chosen.entries()) {
      const address = lower.serf.member(member)?.endpoint.address;
      const name = upperName(member, zone);
      const listed = upper.serf.member(name);
      if (address === undefined || address === own.address || (listed && listed.status !== "left")) continue;
      const to = { address, port: own.port };
      const path = { addr: upper.swim.local().addr, seqNo: firstSeqNo + i, onAck: () => this.#answered.set(name, to) };
      host.run(upper, (at) => upper.swim.pingFrom(path, to, name, at));
      this.#joinAt = now + answerMs;
    }
  }
}
