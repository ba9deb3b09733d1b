/** The lab's pools with heartbeats: the clusters of the experiment `strategies`. */
import { type Cluster, createCluster } from "../strategies/cluster.ts";
import type { LabAction } from "./action.ts";
import { Content, type LabListener, type LabModel, View } from "./model.ts";
import { type LabSettings, latencySigma, missedHeartbeats } from "./settings.ts";

/** The first byte of the master's verdicts, see `strategies/central.ts`. */
const verdictsType = 3;

export class HeartbeatModel implements LabModel {
  readonly cluster: Cluster;

  constructor(settings: LabSettings, listener: LabListener) {
    const { mode, members, intervalMs, latencyMs, loss, seed } = settings;
    this.cluster = createCluster({
      strategy: mode === "central" ? "central" : "all-to-all",
      seed,
      nodes: members,
      network: { latency: { kind: "lognormal", medianMs: latencyMs, sigma: latencySigma }, loss },
      intervalMs,
      missed: missedHeartbeats,
      // For the other strategies.
      phi: 4,
      suspicionMult: 4,
    });
    this.cluster.onVerdict = (observer, member, alive) =>
      listener.onView(observer, member, alive ? View.alive : View.dead);
    this.cluster.onRoute((from, to, packet, sentAt, arrivesAt) => {
      const isVerdict = packet instanceof Uint8Array && packet[0] === verdictsType;
      listener.onMessage(from, to, isVerdict ? Content.death : Content.check, sentAt, arrivesAt);
    });
  }

  get now(): number {
    return this.cluster.now;
  }

  run(ms: number): void {
    this.cluster.run(ms);
  }

  act(action: LabAction): void {
    switch (action.type) {
      case "kill":
      case "crash":
        this.cluster.crash(action.member);
        break;
      case "pause":
        this.cluster.pause(action.member, action.ms);
        break;
      case "cut":
        this.cluster.partition(action.members);
        break;
      case "heal":
        this.cluster.heal();
        break;
      default:
    }
  }
}
