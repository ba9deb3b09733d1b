/**
 * Inputs of a capacity plan: the pool's size, its settings and the network. They are checked here, once; the formulas
 * rely on this.
 */
import { type ProfileName, profiles, type SwimConfig, swimSettings } from "@hearsay/core";
import { hostGraceRange } from "@hearsay/features/detectors/protocol/crash/host-watch";
import { defaultMaxSmallPool } from "@hearsay/mesh/model/types";
import { limits } from "@hearsay/wire";

/** The size, settings and network of the pool to plan. */
export interface PlanInputs {
  /** Members: 2 … 1,000,000. Above `config.maxMembers` the plan reports a limit. */
  readonly nodes: number;
  /** The protocol's settings. */
  readonly config: SwimConfig;
  /** Share of packets lost, independently of each other: 0 … 0.5. */
  readonly loss: number;
  /** One-way delay: the median of a log-normal distribution with `latencySigma`, in ms, above 0. */
  readonly latencyMs: number;
  /** Zones, such as data centres, with as many members each: 1 … half of the members. */
  readonly zones: number;
  /** Regions with as many zones each, for levels: 1 … `zones`. */
  readonly regions: number;
  /** One-way delay between zones: ms. */
  readonly zoneLatencyMs: number;
  /** Bytes of a member's name in UTF-8: 1 … 255. */
  readonly nameBytes: number;
  /** Bytes of each member's own encoded tags: 0 … 512. The plan adds the reserved tag. */
  readonly metaBytes: number;
  /** Payload of a user broadcast: bytes, at least 4. */
  readonly broadcastBytes: number;
  /** Membership changes in the whole pool, half of them joins and half crashes: per second. */
  readonly churnPerSecond: number;
  /** Average traffic of one member above which the plan reports a limit: bytes/s. */
  readonly budgetBytesPerSecond: number;
  /** The option of the same name on all members, each on a host of its own: ms. Default 0: off. */
  readonly hostGraceMs?: number;
}

/** Typical one-way delay for each profile: ms. */
const profileLatencyMs: Readonly<Record<ProfileName, number>> = { lan: 0.5, wan: 40, local: 0.1 };

/** An invalid setting of a plan. `setting` is its name in `PlanInputs` or `SwimConfig`. */
export class PlanError extends RangeError {
  /** The class name. */
  override readonly name = "PlanError";
  /** The kind of error. */
  readonly code = "plan-setting";
  /** Name of the invalid setting. */
  readonly setting: string;
  /** The message without the setting. */
  readonly reason: string;

  constructor(setting: string, reason: string) {
    super(`${setting} ${reason}`);
    this.setting = setting;
    this.reason = reason;
  }
}

/**
 * Returns the checked inputs for `plan`: the defaults of a profile, with the given changes.
 * @throws PlanError
 */
export function planInputs(
  nodes: number,
  changes: Partial<Omit<PlanInputs, "nodes" | "config">> & {
    readonly profile?: ProfileName;
    readonly config?: Partial<SwimConfig>;
  } = {},
): PlanInputs {
  const { profile = "lan", config, ...rest } = changes;
  const inputs: PlanInputs = {
    nodes,
    loss: 0,
    latencyMs: profileLatencyMs[profile],
    zones: 1,
    regions: 1,
    zoneLatencyMs: profileLatencyMs.wan,
    nameBytes: 12,
    metaBytes: 0,
    broadcastBytes: 64,
    churnPerSecond: 0,
    budgetBytesPerSecond: 125_000,
    ...rest,
    config: { ...profiles[profile], ...config },
  };
  check(inputs);
  return inputs;
}

/** Median one-way delay of the slowest links: ms. */
export function longestLatencyMs({ zones, latencyMs, zoneLatencyMs }: PlanInputs): number {
  return zones > 1 ? Math.max(latencyMs, zoneLatencyMs) : latencyMs;
}

export function isLargePool({ nodes }: PlanInputs): boolean {
  return nodes > defaultMaxSmallPool;
}

const neededMs: readonly (keyof SwimConfig)[] = ["probeIntervalMs", "gossipIntervalMs"];

function check(inputs: PlanInputs): void {
  const { config } = inputs;
  integer("nodes", inputs.nodes, 2, 1_000_000);
  number("loss", inputs.loss, 0, 0.5);
  number("latencyMs", inputs.latencyMs, 0.001, 10_000);
  integer("zones", inputs.zones, 1, Math.floor(inputs.nodes / 2), "half of the members");
  integer("regions", inputs.regions, 1, inputs.zones, "the number of zones");
  number("zoneLatencyMs", inputs.zoneLatencyMs, 0.001, 10_000);
  integer("nameBytes", inputs.nameBytes, 1, limits.maxNameBytes);
  integer("metaBytes", inputs.metaBytes, 0, limits.maxMetaBytes);
  integer("broadcastBytes", inputs.broadcastBytes, 4, limits.maxDatagramBytes);
  number("churnPerSecond", inputs.churnPerSecond, 0, 1e9);
  number("budgetBytesPerSecond", inputs.budgetBytesPerSecond, 1, 1e12);
  if (inputs.hostGraceMs) {
    number("hostGraceMs", inputs.hostGraceMs, ...hostGraceRange);
    if (inputs.nodes < 3)
      throw new PlanError("hostGraceMs", "requires at least 3 members, so that two can observe the third");
  }
  const digits = String(inputs.nodes - 1).length;
  if (inputs.nameBytes < digits) {
    throw new PlanError("nameBytes", `must be at least ${digits} for ${inputs.nodes} unique names`);
  }

  for (const key of Object.keys(swimSettings) as (keyof SwimConfig)[]) {
    const { kind, min, max } = swimSettings[key];
    const value = config[key];
    if (typeof value === "boolean") continue;
    // An interval of 0 disables an activity, and there is nothing to plan for it.
    const least = neededMs.includes(key) ? 1 : min;
    if (kind === "integer") integer(key, value, least, max);
    else number(key, value, least, max);
  }
  number("probeTimeoutMs", config.probeTimeoutMs, 1, config.probeIntervalMs, "the probe interval");
  integer("maxPacketBytes", config.maxPacketBytes, 512, limits.maxDatagramBytes);
}

function number(setting: string, value: number, min: number, max: number, maxName = text(setting, max)): void {
  if (value >= min && value <= max) return;
  throw new PlanError(
    setting,
    `must be between ${text(setting, min)} and ${maxName}, received ${text(setting, value)}`,
  );
}

function integer(setting: string, value: number, min: number, max: number, maxName?: string): void {
  number(setting, value, min, max, maxName);
  if (!Number.isInteger(value)) throw new PlanError(setting, `must be an integer, received ${value}`);
}

/** A setting's value with its unit. */
function text(setting: string, value: number): string {
  return setting.endsWith("Ms") ? `${value} ms` : String(value);
}
