/** The failure detectors besides SWIM's probes, and flap damping, as extensions. */
import type { Extension, ExtensionFactory, ZoneScope } from "@hearsay/mesh/model/extension";
import type { SerfEvent } from "@hearsay/serf";
import { CrashExtension } from "./crash/extension.ts";
import { CutExtension } from "./cut/extension.ts";
import { type DampingSettings, FlapDamping } from "./flap-damping.ts";
import { PhiExtension } from "./phi/extension.ts";
import type { PhiChoice } from "./phi/heartbeats.ts";

export interface DetectorSettings extends PhiChoice {
  /**
   * Time from the first refused connection to a member until it is declared dead: ms; default 250. 0: this node neither watches
   * the processes of others nor lets them watch its own, and ended processes are found by failed probes.
   */
  readonly crashGraceMs?: number;
  /** Time for which a host must be silent before it is reported: ms. Default 0: off. Needs a `crashGraceMs` above 0. */
  readonly hostGraceMs?: number;
}

/** Phi accrual has begun to suspect a member. Reported with the detector "swim", too. */
export interface DetectorEvent {
  readonly type: "phi-suspect";
  readonly name: string;
  readonly phi: number;
  readonly silentMs: number;
}

/** They follow the state in the list, whose settings need `heartbeatDefaults`. */
export function detectorExtensions(settings: DetectorSettings): ExtensionFactory[] {
  const { detector, crashGraceMs = 250, hostGraceMs = 0 } = settings;
  const all: ExtensionFactory[] = [(scope) => new PhiExtension(scope, settings)];
  if (crashGraceMs > 0) all.push((scope) => new CrashExtension(scope, crashGraceMs, hostGraceMs));
  if (detector === "cut") all.push((scope) => new CutExtension(scope));
  return all;
}

/** Also for a plain Serf node. `settings`: changes to `dampingDefaults`. */
export function dampingExtension(settings: Partial<DampingSettings>): ExtensionFactory {
  return (scope) => new DampingExtension(scope, settings);
}

export class DampingExtension extends FlapDamping implements Extension {
  readonly #scope: ZoneScope;

  constructor(scope: ZoneScope, settings: Partial<DampingSettings>) {
    const isStopping = (name: string) => scope.find(CrashExtension)?.isStopping(name) ?? false;
    super(settings, { probeIntervalMs: scope.config.probeIntervalMs, isStopping });
    this.#scope = scope;
  }

  onInput(now: number, _source: unknown, isPacket: boolean): void {
    if (isPacket) this.onPacket(now);
  }

  onSerfEvent(event: SerfEvent, now: number): SerfEvent | undefined {
    const damping = this.onEvent(event, now);
    return damping && Object.assign({}, event, { damping });
  }

  handleTimeout(now: number): void {
    for (const name of this.release(now)) {
      const member = this.#scope.serf.member(name);
      if (member) this.#scope.emit({ type: "member-released", member });
    }
  }
}
