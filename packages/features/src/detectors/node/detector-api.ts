/** The options and functions of the failure detectors. */

import type { DampingSettings } from "../protocol/flap-damping.ts";
import type { PhiSettings } from "../protocol/phi/phi-config.ts";

/** The functions of a node for phi accrual. */
export interface PhiApi {
  /**
   * Phi accrual suspicion level of a member: 0 and up. It grows with the time since the member's last heartbeat, also after the
   * member has failed, and is 0 for this node. The model is exponential, unless `options.phi` names another. The first call makes
   * all members send heartbeats. Undefined until a heartbeat of the member has arrived, after its leave, and for members without
   * heartbeats, such as Serf agents.
   */
  phi(member: string): number | undefined;
}

/** Options of `createNode` for failure detectors. */
export interface DetectorOptions {
  /**
   * Failure detector: `swim` suspects a member after a failed probe, `phi` when its heartbeats stay away for too long (phi
   * accrual). Members without heartbeats are always probed. A suspected member can refute in both cases. With `cut`, ten members
   * observe each other member, and nearly all of them have to miss it; for pools in which all members use it. Default `swim`.
   */
  readonly detector?: "swim" | "phi" | "cut";
  /**
   * Time from the moment at which a member's host refuses connections until the member is declared dead: ms, at most 60,000.
   * Default 250. Lower: the crash of a process is known sooner, and a member in a slow network has less time to answer. 0: off,
   * and a crash is found by failed probes, within seconds.
   */
  readonly crashGraceMs?: number;
  /**
   * Time for which a member's host must answer neither pings nor connections before it is reported as lost: ms, 200 to 60,000.
   * `crashGraceMs` follows. With 500, all members know of a lost machine in about a second. It costs about four packets a second,
   * and a longer freeze of a machine or its link is a failure. Only for members that set it. Default 0: off.
   */
  readonly hostGraceMs?: number;
  /** Replaces single settings of phi accrual, for `HearsayNode.phi` and the detector `phi`. */
  readonly phi?: Partial<PhiSettings>;
  /**
   * Flap damping: hold back the returns of members that fail and return again and again, until they have been stable for a
   * minute. `false`: report every return. An object replaces single settings; the damping then lasts until the penalty has decayed
   * to `reuseLimit`. Default true.
   */
  readonly flapDamping?: boolean | Partial<DampingSettings>;
}
