/** Opens and reads the aggregates of a node in its protocol machine. Bridges combine the estimates of several zones. */

import type { Scope } from "@hearsay/node/api/serf-api";
import type { Host } from "@hearsay/node/port/feature";
import { levelsFeature } from "../../levels/node/feature.ts";
import { AggregatesExtension } from "../protocol/extension.ts";
import type { AggregateReading } from "./aggregate-api.ts";
import { readingFor, wideReading } from "./aggregate-reading.ts";

/** The checked settings of an aggregate. */
export interface AggregateTerms {
  readonly roundMs: number;
  readonly epochRounds: number;
  readonly least: number;
  readonly greatest: number;
  /** Whose members it covers. */
  readonly scope: Scope;
}

/** The aggregates in this thread, or their mirror. */
export type AggregatePort = Pick<AggregateCalls, "requireOpen" | "reading" | "openAggregate" | "closeAggregate">;

export class AggregateCalls {
  readonly #host: Host;
  /** Names of the aggregates over several zones. */
  readonly #wide = new Set<string>();

  constructor(host: Host) {
    this.#host = host;
  }

  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void {
    this.#host.commands.requireOpen();
  }

  reading(name: string): AggregateReading | undefined {
    const now = this.#now();
    const estimate = this.#machine.estimate(name, now);
    const reading = estimate && readingFor(estimate);
    return this.#wide.has(name) ? wideReading(reading, this.#levels.estimate(name), now) : reading;
  }

  /** `source` never throws and returns a finite number or undefined. An aggregate must not be opened twice. */
  openAggregate(name: string, source: () => number | undefined, { scope, ...terms }: AggregateTerms): void {
    this.#host.scope.run(AggregatesExtension, (machine, now) => machine.open(name, source, now, terms));
    if (scope === "zone") return;
    this.#levels.addAggregate(name, {
      scope,
      epochMs: terms.roundMs * terms.epochRounds,
      openedAt: this.#now(),
      estimate: (now) => this.#machine.estimate(name, now),
    });
    this.#wide.add(name);
  }

  closeAggregate(name: string): void {
    if (this.#wide.delete(name)) this.#levels.removeAggregate(name);
    this.#machine.close(name);
  }

  #now(): number {
    return this.#host.platform.scheduler.time.now();
  }

  get #machine(): AggregatesExtension {
    return this.#host.scope.find(AggregatesExtension)!;
  }

  get #levels() {
    return this.#host.service(levelsFeature)!.machine;
  }
}
