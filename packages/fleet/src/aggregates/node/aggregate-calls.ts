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
export type AggregatePort = Pick<
  AggregateCalls,
  "requireOpen" | "reading" | "poolReading" | "openAggregate" | "closeAggregate"
>;

export class AggregateCalls {
  readonly #host: Host;
  /** The scopes of the open aggregates. */
  readonly #scopes = new Map<string, Scope>();

  constructor(host: Host) {
    this.#host = host;
  }

  begin(): void {
    this.#levels?.machine.setPoolEstimates((name, now) => this.#machine.poolEstimate(name, now));
  }

  /** @throws NodeError CLOSED, LEFT */
  requireOpen(): void {
    this.#host.commands.requireOpen();
  }

  /** The reading of an aggregate that this node has open. */
  reading(name: string): AggregateReading | undefined {
    const scope = this.#scopes.get(name);
    return scope && this.poolReading(name, scope);
  }

  /** The reading of an aggregate that any member has open. */
  poolReading(name: string, scope: Scope): AggregateReading | undefined {
    const now = this.#now();
    const estimate = this.#machine.poolEstimate(name, now);
    if (scope === "zone") return estimate && readingFor(estimate);
    const all = this.#levels?.machine.estimate(name, scope);
    return all && wideReading(all, estimate?.epoch ?? 0, now);
  }

  /** The names for which `poolReading` may have a result. */
  poolNames(scope: Scope): readonly string[] {
    if (scope === "zone") return this.#machine.poolNames();
    return this.#levels?.machine.aggregates(scope).map(({ name }) => name) ?? [];
  }

  /** `source` never throws and returns a finite number or undefined. An aggregate must not be opened twice. */
  openAggregate(name: string, source: () => number | undefined, { scope, ...terms }: AggregateTerms): void {
    this.#host.scope.run(AggregatesExtension, (machine, now) => machine.open(name, source, now, terms));
    this.#scopes.set(name, scope);
    if (scope === "zone") return;
    this.#levels?.addAggregate(name, {
      scope,
      epochMs: terms.roundMs * terms.epochRounds,
      openedAt: this.#now(),
      hasValue: () => this.#machine.hasValue(name),
      estimate: (now) => this.#machine.estimate(name, now),
    });
  }

  closeAggregate(name: string): void {
    if (this.#scopes.get(name) !== "zone") this.#levels?.machine.removeAggregate(name);
    this.#scopes.delete(name);
    this.#machine.leave(name, this.#now());
  }

  #now(): number {
    return this.#host.platform.scheduler.time.now();
  }

  get #machine(): AggregatesExtension {
    return this.#host.scope.find(AggregatesExtension)!;
  }

  get #levels() {
    return this.#host.service(levelsFeature);
  }
}
