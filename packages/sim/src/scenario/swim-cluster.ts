/** Scenario pools of `Swim` machines, as raw memberlist pools. */
import type { Swim, SwimEvent, SwimOptions } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";
import { KnownMembers } from "../pools/known-members.ts";
import type { Start } from "../pools/pool.ts";
import { swimLayer } from "../pools/swim-pool.ts";
import type { SimNode } from "../world/sim-node.ts";
import { Cluster } from "./cluster.ts";
import type { MemberLine, UpdateListener } from "./pool.ts";
import type { PoolSettings, SeenState } from "./scenario.ts";

export class SwimCluster extends Cluster<Swim, SwimEvent, SwimOptions> {
  /** Current metadata of each node, for its next process. */
  readonly #meta: Uint8Array[];

  constructor(settings: PoolSettings, notify: UpdateListener) {
    super(settings, notify, swimLayer());
    const meta = new Uint8Array(settings.metaBytes).fill(0x6d);
    this.#meta = new Array<Uint8Array>(settings.nodes).fill(meta);
  }

  override holds(node: number, about: number): SeenState {
    return this.nodes[node]?.machine.member(this.nameOf(about))?.state ?? "unknown";
  }

  override members(node: number): MemberLine[] {
    const members = this.nodes[node]?.machine.members() ?? [];
    return members.flatMap(({ name, state, incarnation }) => {
      const number = this.numberOf(name);
      return number === undefined ? [] : [{ node: number, state, incarnation }];
    });
  }

  override setMeta(node: number, text: string): void {
    const meta = encodeUtf8(text);
    this.#meta[node] = meta;
    if (this.runs(node)) this.world.act(this.nodes[node]!, (machine, now) => machine.updateMeta(meta, now));
  }

  override setTags(): void {
    throw new RangeError("tags require layer serf");
  }

  protected override optionsOf(node: number): Partial<SwimOptions> {
    return { meta: this.#meta[node]! };
  }

  /** The next process starts with the members that this one sees alive, and with its incarnation. */
  protected override memoryOf(node: number): { known: readonly number[]; start: Start<Swim> } {
    const { machine } = this.nodes[node]!;
    const before = machine
      .members()
      .filter(({ name, state }) => state !== "dead" && (state !== "left" || name === machine.name));
    return {
      known: before.flatMap(({ name }) => this.numberOf(name) ?? []).sort((a, b) => a - b),
      start: (next, now) => next.start(now, new KnownMembers(before, now).store()),
    };
  }

  protected override sendBroadcast(node: SimNode<Swim, SwimEvent>, number: number, text: string): void {
    this.inject(node, encodeUtf8(`${number} ${text}`));
  }

  protected override onEvent(node: number, event: SwimEvent): void {
    if (event.type === "member-leave") {
      this.report(node, event.member.state === "left" ? "left" : "dead", event.member.name);
    } else if (event.type === "user-message") {
      // In raw pools the application forwards user messages; here each node forwards each message once.
      if (!this.hear(node, leadingNumber(event.payload))) return;
      this.world.act(this.nodes[node]!, (machine, now) => machine.broadcastUser(event.payload, 2, now));
    } else super.onEvent(node, event);
  }
}

/** The number at the start of a raw broadcast. */
function leadingNumber(payload: Uint8Array): number {
  let value = 0;
  for (const byte of payload) {
    if (byte < 0x30 || byte > 0x39) break;
    value = 10 * value + byte - 0x30;
  }
  return value;
}
