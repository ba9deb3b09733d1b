/** The cut detector as an extension: the observers of a member decide about it in place of a failed probe. */
import { cutMessageType } from "@hearsay/core";
import type { Extension, SerfHooks, ZoneScope } from "@hearsay/mesh/model/extension";
import { Capability, capabilitiesOf } from "@hearsay/mesh/peers/capabilities";
import { livingMember } from "@hearsay/mesh/peers/capable-peers";
import { decodeTags, type SerfEvent } from "@hearsay/serf";
import { CutDetector } from "./cut-detector.ts";

const types = [cutMessageType];

export class CutExtension extends CutDetector implements Extension {
  readonly types = types;
  readonly #scope: ZoneScope;

  constructor(scope: ZoneScope) {
    const { name, peers, maxBytes } = scope;
    super({
      name,
      peers,
      maxBytes,
      lateness: scope.lateness,
      rng: scope.rng.fork("extension-cuts"),
      send: (to, message) => scope.send(to, message),
      actions: {
        probeTimeoutMs: scope.config.probeTimeoutMs,
        subject: (subject) => livingMember(scope.serf.swim, subject),
        remove: (subject, incarnation, observers) => {
          scope.serf.swim.noteObserved("unreachable", subject, incarnation, observers, scope.now);
          scope.serf.reportObserved(subject, incarnation, true, scope.now);
        },
        suspect: (subject, incarnation) => void scope.serf.reportObserved(subject, incarnation, false, scope.now),
        accept: (claim) => scope.serf.applyProven(claim, scope.now),
        syncSoon: () => scope.serf.swim.syncSoon(scope.now),
        usesCuts: ({ meta }) => meta !== null && capabilitiesOf(decodeTags(meta)).includes(Capability.cuts),
        lacksUdp: (subject) => scope.copies?.lacksUdp(subject) ?? false,
        isHealthy: () => scope.isHealthy,
      },
    });
    this.#scope = scope;
  }

  letters(): string {
    return Capability.cuts;
  }

  serfHooks(): SerfHooks {
    return {
      isJudgedElsewhere: (name) => this.onProbeFailed(name, this.#scope.now),
      // Removed members return only when their observers reach them. Until then they accuse no others.
      guard: {
        judgeAlive: (claim) => (this.holds(claim, this.#scope.now) ? "refused" : "accepted"),
        believesLeave: () => true,
        isProtected: () => false,
        believesSuspector: (name) => !this.isOut(name),
      },
    };
  }

  onSerfEvent(event: SerfEvent, now: number): undefined {
    if (event.type === "accused" && event.dead) this.onAccused(now);
    else if (event.type === "stream-only") this.onProbeFailed(event.member.name, now);
  }

  override handleTimeout(now: number): void {
    if (now >= this.nextDeadline()) super.handleTimeout(now);
  }
}
