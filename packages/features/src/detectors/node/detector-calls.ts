/** Reads phi accrual, announced stops and flap damping from the protocol machine of a node. */

import type { Member } from "@hearsay/node/api/api";
import type { Host, Service } from "@hearsay/node/port/feature";
import type { SerfMember } from "@hearsay/serf";
import { CrashExtension } from "../protocol/crash/extension.ts";
import { DampingExtension } from "../protocol/extension.ts";
import { PhiExtension } from "../protocol/phi/extension.ts";

/** Phi accrual in this thread, or its mirror. */
export type PhiPort = Pick<DetectorCalls, "phi" | "usePhi">;

export class DetectorCalls implements Service {
  readonly #host: Host;

  constructor(host: Host) {
    this.#host = host;
  }

  /** The phi of another member. Undefined until a heartbeat of it has arrived. Members send heartbeats after `usePhi`. */
  phi(member: string): number | undefined {
    const { machine, scope, platform } = this.#host;
    const phi = scope.find(PhiExtension)?.watch.reading(member, platform.scheduler.time.now());
    // The silence of a member that has left is no sign of a failure.
    return phi === undefined || machine.serf.member(member)?.status === "left" ? undefined : phi;
  }

  /** The members that have a phi. */
  phis(): (readonly [member: string, phi: number])[] {
    const names = this.#host.scope.find(PhiExtension)?.watch.names() ?? [];
    return names.flatMap((name) => {
      const phi = this.phi(name);
      return phi === undefined ? [] : [[name, phi] as const];
    });
  }

  /** Makes all members send heartbeats. */
  usePhi(): void {
    const { commands, scope } = this.#host;
    // Deferred, because the machine may be running: it calls the sources of aggregates, which may read phi.
    queueMicrotask(() => commands.closed || scope.run(PhiExtension, (machine, now) => machine.use(now)));
  }

  traits({ name, status }: SerfMember): Partial<Member> | undefined {
    const { scope } = this.#host;
    const stopping = status === "alive" && scope.find(CrashExtension)?.isStopping(name);
    const damped = scope.find(DampingExtension)?.isDamped(name);
    return stopping || damped ? { ...(stopping && { stopping }), ...(damped && { damped }) } : undefined;
  }

  onEvent(event: { readonly type: string; readonly name: string }): void {
    if (event.type === "member-stopping") this.#host.onChanged(event.name);
  }
}
