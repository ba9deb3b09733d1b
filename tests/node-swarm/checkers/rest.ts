/** After the recovery, a pool without calls returns to the traffic of an idle pool. */
import { type Checker, type Context, RECOVERY_MS } from "../checker.ts";
import { meterTraffic } from "../traffic.ts";

/** The time over which the traffic is averaged: ms. */
const WINDOW_MS = 10_000;
/** The most that an idle member sends: bytes a second. Probes take 220. Data, zones, encryption and copies over TCP add up to 500. */
const IDLE_MEMBER = 1000;
/** Beyond the timeout of a ping, each probe of an idle member also asks three peers and opens a stream: further bytes a second. */
const INDIRECT_PROBES = 1000;
const PING_TIMEOUT_MS = 500;
/** The traffic of the check-ins of one device, with their answers: bytes a second. */
const IDLE_DEVICE = 150;

export class RestChecker implements Checker {
  readonly #run: Context;

  constructor(run: Context) {
    this.#run = run;
  }

  async afterRecovery(): Promise<void> {
    const run = this.#run;
    // Each tick of a job writes a shared key.
    for (const job of run.jobs) void job.close();
    const ofProbes = (run.history.roundTripMs ?? 0) > PING_TIMEOUT_MS ? INDIRECT_PROBES : 0;
    // Without UDP, each keepalive also travels as a copy over TCP.
    const { lacksUdp, hostGraceMs } = run.history;
    const ofMember = lacksUdp && hostGraceMs ? 2 * IDLE_MEMBER : IDLE_MEMBER;
    const limit = ofMember + ofProbes + Math.round((IDLE_DEVICE * run.devices.length) / run.nodes.length);
    const rates: number[] = [];
    while (rates.length * WINDOW_MS < RECOVERY_MS) {
      const rate = meterTraffic(run);
      await run.take({ do: "wait", ms: WINDOW_MS });
      rates.push(rate());
      if (rate() <= limit) return;
    }
    run.report("rest: traffic", `a member sends ${rates.join(", ")} bytes a second instead of at most ${limit}`);
  }
}
