/** Messages between the page and the worker with the simulator. The worker answers each request with one frame, in order. */
import type {
  Cost,
  LabAction,
  LabSettings,
  ListRow,
  Milestones,
  Moment,
  Relay,
  Stage,
  Subject,
  Theory,
  TimedAction,
} from "@hearsay/experiments/lab/index";

export type Request =
  /** Creates a pool, and runs it up to the last action of the script. */
  | { readonly type: "start"; readonly settings: LabSettings; readonly script: readonly TimedAction[] }
  /** Lets virtual time pass: `ms`, or less if this takes longer than `budgetMs` of real time. */
  | { readonly type: "run"; readonly ms: number; readonly budgetMs: number }
  | { readonly type: "act"; readonly action: LabAction }
  /** Time will stop at this moment. Undefined: time runs freely again. */
  | { readonly type: "aim"; readonly moment: Moment | undefined }
  /** Goes to the moment of `aim` at once. */
  | { readonly type: "skip" }
  /** Computes the state at another time of the same session. */
  | { readonly type: "seek"; readonly to: number }
  /** The following frames have the list of this member. */
  | { readonly type: "choose"; readonly member: number | undefined };

export interface StoryFrame {
  readonly subject: Subject;
  /** Virtual time: ms. */
  readonly startedAt: number;
  /** Number of members that can learn of it, and of those that know, or suspect. */
  readonly audience: number;
  readonly knows: number;
  readonly suspects: number;
  /** Number of the knowing members that have removed the dead peer from their list. */
  readonly forgot: number;
  readonly milestones: Milestones;
  readonly cost: Cost;
  /** The first member at each stage. */
  readonly firstBy?: Partial<Record<Stage, number>>;
  /** The measured curve: ms since the start, members that know, members that suspect; for each point. */
  readonly curve: Float64Array;
  readonly theory: Theory | undefined;
}

export interface ListFrame {
  readonly owner: number;
  /** A long list is cut off, and begins with its changed rows. */
  readonly rows: readonly ListRow[];
  /** Number of rows in the whole list. */
  readonly length: number;
}

export interface Frame {
  readonly now: number;
  /** By member: `Process`, side of a cut, and `Stage` in the story. */
  readonly processes: Uint8Array;
  readonly sides: Uint8Array;
  readonly stages: Uint8Array;
  /** By member: the worst view that another member has of it, as a `Stage`. Only before the first story. */
  readonly reputations?: Uint8Array | undefined;
  /** By member: its value of the shared key, while the session follows that key. */
  readonly values?: readonly string[] | undefined;
  /** By member: its version of the story's member. Only in small pools. */
  readonly versions?: readonly number[] | undefined;
  /** The list of the chosen member, if that member has a list. */
  readonly list?: ListFrame | undefined;
  /** `messageColumns` numbers for each message since the last frame: from, to, content, and the times of departure and arrival in
   *  ms. A lost message has no arrival: NaN. When there are too many, they are a random sample. */
  readonly messages: Float64Array;
  readonly story: StoryFrame | undefined;
  /** The two stories before it. */
  readonly earlier?: readonly Pick<StoryFrame, "subject" | "milestones">[];
  /** After a request `aim`. */
  readonly goal?: { readonly isReached: boolean; readonly relay: Relay | undefined } | undefined;
  readonly script: readonly TimedAction[];
  /** The session as a scenario file, if there is one. */
  readonly scenario: string | undefined;
}

export const messageColumns = 5;
