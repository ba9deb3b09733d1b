/**
 * The short form of the reports of a mass crash. All members list the same names and addresses, so a hash of 32 bits can stand for both,
 * and one packet holds over 50 reports. The receiver restores each report, and checks it like any other.
 */
import type { Endpoint } from "@hearsay/core";
import type { CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { finish, hashText } from "@hearsay/mesh/peers/hash";
import type { RecordFormat } from "@hearsay/mesh/rapid-gossip";
import { type CrashReport, encodeReports, type ObserverReport, reportLength, type ShortReport } from "./messages.ts";

interface Named {
  readonly name: string;
  readonly endpoint: Endpoint;
}

function idOf({ name, endpoint }: Named): number {
  return finish(hashText(`${name} ${endpoint.address} ${endpoint.port}`));
}

/** Valid until a member joins, moves or is forgotten. */
export class ShortReports {
  readonly format: RecordFormat<CrashReport> = {
    headBytes: 1,
    length: (report) => reportLength(this.#shorten(report)),
    encode: (reports) => encodeReports(reports.map((report) => this.#shorten(report))),
  };
  readonly #self: Named;
  readonly #peers: CapablePeers;
  /** Key: id. The value is undefined if several members have the id. */
  readonly #members = new Map<number, Named | undefined>();

  constructor(self: Named, peers: CapablePeers) {
    this.#self = self;
    this.#peers = peers;
    for (const member of [self, ...Array.from(peers.names(), (name) => peers.find(name)!)]) {
      const id = idOf(member);
      this.#members.set(id, this.#members.has(id) ? undefined : member);
    }
  }

  /** Returns the report itself if the short form would lose a signature, or could name another member. */
  #shorten(report: CrashReport): CrashReport | ShortReport {
    if (report.kind !== "refusal" || report.signatures) return report;
    const id = this.#uniqueIdOf(report);
    // A verdict needs only two observers.
    const observerIds = report.observers
      .slice(0, 2)
      .map((name) => this.#uniqueIdOf(name === this.#self.name ? this.#self : this.#peers.find(name)));
    if (id === undefined || !observerIds.every((one) => one !== undefined)) return report;
    return { kind: "short", id, incarnation: report.incarnation, ageMs: report.ageMs, observerIds };
  }

  /** Undefined if this node does not know the reported member, or its only observer. */
  restore({ id, incarnation, ageMs, observerIds }: ShortReport): ObserverReport | undefined {
    const member = this.#members.get(id);
    // A lone observer must not count twice: by its id now, and by its name later.
    if (!member || (observerIds.length === 1 && !this.#members.get(observerIds[0]!))) return undefined;
    // The report of a new member can overtake the news of its join.
    const observers = observerIds.map((one) => this.#members.get(one)?.name ?? `#${one.toString(16)}`);
    return { kind: "refusal", name: member.name, endpoint: member.endpoint, incarnation, ageMs, observers };
  }

  #uniqueIdOf(member: Named | undefined): number | undefined {
    if (!member) return undefined;
    const id = idOf(member);
    return this.#members.get(id)?.name === member.name ? id : undefined;
  }
}
