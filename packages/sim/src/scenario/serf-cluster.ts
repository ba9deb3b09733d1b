/** Scenario pools of machines around a `Serf`. */

import type { SerfOptions, Tags } from "@hearsay/serf";
import { encodeUtf8, Writer } from "@hearsay/wire";
import { extendedMachines } from "../pools/extended-pool.ts";
import type { ExtendedEvent, ExtensionSettings, HearsayMachine } from "../pools/hearsay-machine.ts";
import { serfLayer } from "../pools/serf-pool.ts";
import type { SimNode } from "../world/sim-node.ts";
import { Cluster, pauseAfter } from "./cluster.ts";
import type { MemberLine, UpdateListener } from "./pool.ts";
import type { PoolSettings, SeenState } from "./scenario.ts";

/** Pools of Serf nodes, or of Hearsay nodes, which add their extensions to Serf. */
export class SerfCluster extends Cluster<HearsayMachine, ExtendedEvent, SerfOptions> {
  readonly #tags: Tags[];

  /** @param extensions settings of the Hearsay nodes, for each start of a node */
  constructor(
    settings: PoolSettings,
    notify: UpdateListener,
    extensions: (name: string) => Partial<ExtensionSettings> = () => ({}),
  ) {
    const make = extendedMachines(settings.config);
    const isExtended = settings.layer === "hearsay";
    super(
      settings,
      notify,
      serfLayer((options) => make(options, isExtended ? { isWhole: true, ...extensions(options.name) } : undefined)),
    );
    this.#tags = new Array<Tags>(settings.nodes).fill({});
  }

  /** Real joins through the first node: member statuses and Lamport times result only from joins. */
  override *warm(nodes: readonly number[]): Generator<undefined, void, void> {
    for (const [i, node] of nodes.entries()) {
      this.join(node, i === 0 ? undefined : nodes[0]);
      if (i % pauseAfter === pauseAfter - 1) yield;
    }
  }

  /** A leave in progress continues. */
  override leave(node: number): void {
    if (this.nodes[node]?.machine.serf.leavePhase === "none") super.leave(node);
  }

  override holds(node: number, about: number): SeenState {
    const member = this.nodes[node]?.machine.serf.member(this.nameOf(about));
    if (member === undefined) return "unknown";
    if (member.status === "left") return "left";
    if (member.status === "failed") return "dead";
    return member.state === "suspect" ? "suspect" : "alive";
  }

  override members(node: number): MemberLine[] {
    const members = this.nodes[node]?.machine.serf.members() ?? [];
    return members.flatMap(({ name, status, state, incarnation }) => {
      const number = this.numberOf(name);
      if (number === undefined) return [];
      const shown =
        status === "failed"
          ? "dead"
          : status === "left" || status === "leaving"
            ? status
            : state === "suspect"
              ? state
              : "alive";
      return [{ node: number, state: shown, incarnation }];
    });
  }

  override setMeta(): void {
    throw new RangeError("meta requires layer memberlist");
  }

  override setTags(node: number, tags: Tags): void {
    this.#tags[node] = tags;
    if (this.runs(node)) this.world.act(this.nodes[node]!, (machine, now) => machine.setTags(tags, now));
  }

  protected override optionsOf(node: number): Partial<SerfOptions> {
    return { tags: this.#tags[node]! };
  }

  /** Like a Serf agent, the next process remembers only names and addresses: it starts alone and joins these members. */
  protected override memoryOf(node: number): { known: readonly number[] } {
    const alive = this.members(node).filter(({ state }) => state !== "dead" && state !== "left");
    return { known: alive.map((member) => member.node) };
  }

  protected override sendBroadcast(node: SimNode<HearsayMachine, ExtendedEvent>, number: number, text: string): void {
    const lTime = node.machine.serf.stats().eventTime;
    const event = { CC: false, LTime: lTime, Name: `${number}`, Payload: encodeUtf8(text) };
    this.inject(node, new Writer().byte(userEventType).value(event).finish());
  }

  protected override onEvent(node: number, event: ExtendedEvent): void {
    if (event.type === "member-failed") this.report(node, "dead", event.member.name);
    else if (event.type === "member-leave") this.report(node, "left", event.member.name);
    else if (event.type === "member-reap") this.report(node, "forgotten", event.member.name);
    else if (event.type === "user-event") this.hear(node, Number(event.name));
    else if (event.type === "join-result" && event.error === undefined)
      this.world.act(this.nodes[node]!, (machine, now) => machine.joined(now));
    else super.onEvent(node, event);
  }
}

/** First byte of a user event among Serf's messages (`messageUserEventType` in Serf's messages.go). */
const userEventType = 3;
