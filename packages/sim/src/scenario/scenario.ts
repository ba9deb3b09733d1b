/** A parsed scenario as plain data, before anything runs. docs/internals/scenarios.md describes the language. */
import type { ProfileName, SwimConfig } from "@hearsay/core";
import type { FidelityName } from "../world/fidelity.ts";
import type { NetworkConditions } from "../world/network.ts";

export type LayerName = "memberlist" | "serf" | "hearsay";

/** Settings of the `nodes` line and the `config` lines. */
export interface PoolSettings {
  /** Number of nodes. */
  readonly nodes: number;
  /** The timing profile. */
  readonly profile: ProfileName;
  /** The random seed. */
  readonly seed: number;
  /** The highest protocol layer that the nodes run. */
  readonly layer: LayerName;
  /** Whether packets travel as bytes or as objects. */
  readonly fidelity: FidelityName;
  /** Bytes of metadata that each node starts with; layer memberlist only. */
  readonly metaBytes: number;
  /** Settings that replace the profile's. */
  readonly config: Partial<SwimConfig>;
}

/** Node numbers in ascending order. */
export type NodeSet = readonly number[];

/**
 * State of a member in another node's list. As a condition, `alive` includes suspects, `dead` and `left` include members
 * that the node has forgotten, and `unknown` means only these.
 */
export type SeenState = "alive" | "suspect" | "dead" | "left" | "unknown";
export const seenStates: readonly SeenState[] = ["alive", "suspect", "dead", "left", "unknown"];

export type Condition =
  /** Every running node lists exactly the running nodes as alive, and no join, leave, crash or restart is pending. */
  | { readonly type: "agreed" }
  /** The latest broadcast has reached these nodes, if they run; undefined: all that ran when it was sent. */
  | { readonly type: "heard"; readonly by: NodeSet | undefined }
  /** Every other running node has these members in this state. */
  | { readonly type: "state"; readonly about: NodeSet; readonly state: SeenState }
  | { readonly type: "sees"; readonly who: NodeSet; readonly about: NodeSet; readonly state: SeenState }
  | { readonly type: "counts"; readonly who: NodeSet; readonly count: number; readonly state: SeenState }
  /** No node has declared a running node dead since the start. */
  | { readonly type: "no-false-deaths" };

/** The links between two sets of nodes. */
export interface Link {
  /** The sending nodes. */
  readonly from: NodeSet;
  /** The receiving nodes. */
  readonly to: NodeSet;
  /** Whether the links in the other direction are meant, too. */
  readonly both: boolean;
}

/** The repetition of a fault. */
export interface Repeat {
  /** Time between two occurrences: ms. */
  readonly everyMs: number;
  /** Total duration: ms. */
  readonly forMs: number;
}

export type Action =
  | { readonly type: "network"; readonly conditions: NetworkConditions }
  | { readonly type: "zone"; readonly nodes: NodeSet; readonly zone: number }
  | { readonly type: "warm"; readonly nodes: NodeSet }
  | { readonly type: "join"; readonly nodes: NodeSet; readonly overMs: number; readonly via: number | undefined }
  | { readonly type: "leave"; readonly nodes: NodeSet; readonly overMs: number }
  | { readonly type: "crash"; readonly nodes: NodeSet; readonly overMs: number; readonly host: boolean }
  | { readonly type: "stop"; readonly nodes: NodeSet; readonly overMs: number }
  | {
      readonly type: "restart";
      readonly nodes: NodeSet;
      readonly overMs: number;
      readonly downMs: number;
      readonly memory: boolean;
    }
  | { readonly type: "partition"; readonly groups: readonly NodeSet[] }
  | { readonly type: "cut"; readonly link: Link }
  | { readonly type: "mend"; readonly link: Link }
  | { readonly type: "link-loss"; readonly link: Link; readonly loss: number }
  | { readonly type: "node-loss"; readonly nodes: NodeSet; readonly inward: boolean; readonly loss: number }
  | { readonly type: "resets"; readonly nodes: NodeSet; readonly way: "into" | "from"; readonly on: boolean }
  /** Links that are cut for `downMs` in each period, then restored. */
  | { readonly type: "flip"; readonly link: Link; readonly repeat: Repeat; readonly downMs: number }
  | { readonly type: "heal" }
  | {
      readonly type: "stall" | "block";
      readonly nodes: NodeSet;
      readonly ms: number;
      readonly repeat: Repeat | undefined;
    }
  | { readonly type: "clock"; readonly nodes: NodeSet; readonly ms: number }
  | { readonly type: "meta"; readonly nodes: NodeSet; readonly text: string }
  | { readonly type: "tags"; readonly nodes: NodeSet; readonly tags: Readonly<Record<string, string>> }
  | { readonly type: "health"; readonly nodes: NodeSet; readonly healthy: boolean }
  | { readonly type: "broadcast"; readonly from: number; readonly text: string }
  | { readonly type: "advance"; readonly ms: number }
  | { readonly type: "until"; readonly condition: Condition; readonly withinMs: number }
  | { readonly type: "expect"; readonly condition: Condition }
  | { readonly type: "members"; readonly node: number }
  | { readonly type: "traffic" };

/** One command of a scenario. */
export interface Command {
  /** The number of its line in the scenario's file. */
  readonly line: number;
  /** The command as written, without its comment. */
  readonly text: string;
  /** The parsed command. */
  readonly action: Action;
}

/** A parsed scenario file. */
export interface Scenario {
  /** The file's name as the user gave it, for error messages. */
  readonly file: string;
  /** The pool to simulate. */
  readonly settings: PoolSettings;
  /** @internal */
  readonly commands: readonly Command[];
  /**
   * Lines that are no commands but are copied to the transcript, by line number: comments, empty lines (""), `nodes` and
   * `config`.
   * @internal
   */
  readonly asides: ReadonlyMap<number, string>;
}
