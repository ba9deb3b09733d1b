/**
 * Combines the aggregates of all zones at a bridge.
 *
 * A new bridge needs up to two epochs for its first estimate. For that time after a change of a zone's bridges, an aggregate that the
 * zone's summary lacks is *expected*: the zone's last value stands in, and without a recent value the zone's members count as an error
 * of the result. At other times, such a zone takes no part in the aggregate.
 */
import { combineAggregates } from "./combine-aggregates.ts";
import type { AggregateLists, AggregateSummary } from "./messages.ts";
import type { ZoneReport } from "./zone-report.ts";
import { type ReachableZone, replacementMs } from "./zone-table.ts";

/** Epochs until a new bridge has an estimate: the rest of the running epoch, and the next one. */
const learningEpochs = 2;
/** Greatest age of a value that stands in, in epochs. The value may be two epochs old when the bridges change. */
const keptEpochs = 2 + learningEpochs;

interface Zone {
  region: string | undefined;
  /** Undefined before the zone's first summary. */
  members: number | undefined;
  /** Time of the latest change of the zone's bridges: ms. */
  changedAt: number;
  aggregates: readonly AggregateSummary[];
  regional: readonly AggregateSummary[];
}

export class ZoneAggregates {
  readonly #zones = new Map<string, Zone>();
  readonly #report: Pick<ZoneReport, "timingOf">;

  constructor(report: Pick<ZoneReport, "timingOf">) {
    this.#report = report;
  }

  /** To be called when a bridge of the zone joins, leaves, fails or restarts. */
  onBridgeChanged(zone: string, now: number): void {
    const known = this.#zones.get(zone);
    if (known) known.changedAt = now;
  }

  /** Takes the present summaries of all zones. A zone whose bridges have left stays while any aggregate is expected of it. */
  update(reachable: readonly ReachableZone[], now: number, lost: readonly string[] = []): void {
    for (const zone of reachable) this.take(zone, now);
    const names = new Set(reachable.map(({ zone }) => zone));
    for (const [name, zone] of this.#zones) {
      if (names.has(name) || now < zone.changedAt + replacementMs) continue;
      if (lost.includes(name) || !this.#isAnyExpected(zone, now)) this.#zones.delete(name);
      else this.take({ zone: name, region: zone.region, summary: undefined }, now);
    }
  }

  /** Takes the present summary of one zone. */
  take({ zone: name, region, summary }: ReachableZone, now: number): void {
    const zone = this.#zones.get(name) ?? { region, members: undefined, changedAt: now, aggregates: [], regional: [] };
    this.#zones.set(name, zone);
    zone.region = region;
    zone.members = summary?.members ?? zone.members;
    zone.aggregates = this.#withStandIns(zone, summary?.aggregates ?? [], zone.aggregates, now);
    zone.regional = this.#withStandIns(zone, summary?.regional ?? [], zone.regional, now);
  }

  /** The aggregates over all zones, and over the zones of one region. */
  combined(region: string | undefined, now: number): AggregateLists {
    const all = [...this.#zones.values()];
    const inRegion = region === undefined ? [] : all.filter((zone) => zone.region === region);
    return { aggregates: this.#combine(all, "aggregates", now), regional: this.#combine(inRegion, "regional", now) };
  }

  #withStandIns(
    zone: Zone,
    reported: readonly AggregateSummary[],
    earlier: readonly AggregateSummary[],
    now: number,
  ): AggregateSummary[] {
    const values = new Map(reported.map((value) => [value.name, value]));
    for (const last of earlier) {
      const timing = this.#report.timingOf(last.name);
      if (!timing || !this.#isExpected(zone, last.name, now)) continue;
      const oldestAt = now - keptEpochs * timing.epochMs - replacementMs;
      // A bridge that takes over may still have the summary of an earlier turn as the first bridge.
      const present = values.get(last.name);
      if (present && present.quality.takenAt >= oldestAt) continue;
      if (last.quality.takenAt >= oldestAt) values.set(last.name, last);
    }
    return [...values.values()];
  }

  /** An aggregate that this node has just opened is expected too, because other zones may have their first estimate later. */
  #isExpected({ changedAt }: Zone, name: string, now: number): boolean {
    const timing = this.#report.timingOf(name);
    if (!timing) return false;
    return now < Math.max(changedAt, timing.openedAt) + learningEpochs * timing.epochMs + replacementMs;
  }

  #isAnyExpected(zone: Zone, now: number): boolean {
    return [...this.#zones.values()].some(({ aggregates, regional }) =>
      [...aggregates, ...regional].some(({ name }) => this.#isExpected(zone, name, now)),
    );
  }

  #combine(zones: readonly Zone[], list: keyof AggregateLists, now: number): AggregateSummary[] {
    const byName = new Map<string, Map<Zone, AggregateSummary>>();
    for (const zone of zones)
      for (const value of zone[list]) byName.set(value.name, (byName.get(value.name) ?? new Map()).set(zone, value));
    // A zone of unknown size counts like the largest one.
    const largest = zones.reduce((most, { members = 0 }) => Math.max(most, members), 1);
    return [...byName.keys()].sort().map((name) => {
      const values = byName.get(name)!;
      const missing = zones.filter((zone) => !values.has(zone) && this.#isExpected(zone, name, now));
      const missingMembers = missing.reduce((sum, { members = largest }) => sum + members, 0);
      return combineAggregates([...values.values()], missingMembers);
    });
  }
}
