/**
 * One piece of news on its way through the pool: a rumour, the fate of one member, or a partition. A story has a stage for each
 * member, and counts how many members have reached each stage, over time.
 */

/**
 * The views of a member (`View`) are the stages of stories about members. A rumour has no second stage. `forgot`: the member has
 * removed the dead peer from its list. Only `Session.stages` tells this from `knows`.
 */
export const Stage = { unaware: 0, suspects: 1, knows: 2, forgot: 3 } as const;
export type Stage = (typeof Stage)[keyof typeof Stage];

/** Why a story follows one member. `accused`: another one has falsely reported its death. */
export type MemberCause = "killed" | "crashed" | "paused" | "restarted" | "accused";

export type Subject =
  /** Knows: has the rumour. */
  | { readonly kind: "rumour"; readonly member: number }
  /** Knows: lists this newcomer. */
  | { readonly kind: "join"; readonly member: number; readonly via: number }
  /** Knows: holds this member dead. */
  | { readonly kind: "member"; readonly member: number; readonly cause: MemberCause }
  /** Knows: holds at least one living member dead. */
  | { readonly kind: "pool"; readonly cause: "cut" | "link" | "healed" }
  /** The healthy members while others are slow. Not what they know but what is thought of them: another member holds it dead. */
  | { readonly kind: "accused"; readonly slow: readonly number[] };

/** A point of the measured curve: ms since the start of the story, and numbers of members. */
export interface StoryPoint {
  readonly ms: number;
  readonly knows: number;
  readonly suspects: number;
}

/** Times since the start of the story: ms; undefined until then. */
export interface Milestones {
  firstSuspects?: number;
  firstKnows?: number;
  half?: number;
  most?: number;
  /** After a cut: each member holds all members of the other side dead. */
  all?: number;
  /** The first member no longer suspects the subject or holds it dead. */
  firstClear?: number;
  /** No member suspects another or holds it dead any more, after some did. */
  clear?: number;
}

/** The time and the traffic from the start of a story to its end, or until now. */
export interface Cost {
  readonly ms: number;
  /** All packets of the pool, including pings and lost packets. */
  readonly packets: number;
  readonly isFinal: boolean;
}

/** Whether the story follows a member that is dead indeed. */
export const isDeath = (subject: Subject): boolean => subject.kind === "member" && /killed|crashed/.test(subject.cause);

/** The milestone that ends a story: true news has reached all members, or all have dropped a false suspicion. */
export function endOf(subject: Subject): "all" | "clear" {
  if ("cause" in subject) return isDeath(subject) || subject.cause === "cut" ? "all" : "clear";
  return subject.kind === "accused" ? "clear" : "all";
}

/** Longest curve. Some stories never end, for example the story of a broken link. */
const mostPoints = 10_000;

export class Story {
  readonly subject: Subject;
  readonly startedAt: number;
  readonly points: StoryPoint[] = [];
  readonly milestones: Milestones = {};
  /** The members that were the first to reach a stage. */
  readonly firstBy: Partial<Record<Stage, number>> = {};
  /** Whose stages count: the running members, without the subject. */
  readonly #counts: Uint8Array;
  readonly #stages: Uint8Array;
  #audience = 0;
  #knows = 0;
  #suspects = 0;
  #troubled: boolean;
  #openVerdicts: number;
  #packets = 0;
  #finalCost: Cost | undefined;

  /**
   * @param stageOf the stages at the start
   * @param openVerdicts of a cut: how often a member does not hold a member of the other side dead yet
   */
  constructor(
    subject: Subject,
    startedAt: number,
    counts: Uint8Array,
    stageOf: (member: number) => Stage,
    openVerdicts = 0,
  ) {
    this.#openVerdicts = openVerdicts;
    this.subject = subject;
    this.startedAt = startedAt;
    this.#counts = counts.slice();
    if (subject.kind === "member" || subject.kind === "join") this.#counts[subject.member] = 0;
    if (subject.kind === "accused") for (const member of subject.slow) this.#counts[member] = 0;
    this.#stages = Uint8Array.from(counts, (_, member) => stageOf(member));
    for (let member = 0; member < counts.length; member++) this.#add(member, 1);
    // The end of a fault that no member has noticed is clear at once.
    this.#troubled = "cause" in subject && (subject.cause === "restarted" || subject.cause === "healed");
    this.#mark(startedAt);
  }

  /** Number of members that can learn of it. */
  get audience(): number {
    return this.#audience;
  }

  /** By member. */
  get stages(): Uint8Array {
    return this.#stages;
  }

  countPacket(): void {
    this.#packets++;
  }

  costAt(now: number): Cost {
    return this.#finalCost ?? { ms: now - this.startedAt, packets: this.#packets, isFinal: false };
  }

  set(member: number, stage: Stage, now: number): void {
    if (this.#stages[member] === stage) return;
    if (stage < this.#stages[member]!) this.milestones.firstClear ??= now - this.startedAt;
    this.#add(member, -1);
    this.#stages[member] = stage;
    this.firstBy[stage] ??= member;
    this.#add(member, 1);
    this.#mark(now);
  }

  /** A verdict across the cut has been reached (-1), or withdrawn (1). */
  addOpenVerdicts(change: number, now: number): void {
    this.#openVerdicts += change;
    if (this.#openVerdicts === 0 || this.milestones.all !== undefined) this.#mark(now);
  }

  /** A member counts only while its process exists. */
  setCounted(member: number, isCounted: boolean, now: number): void {
    this.#add(member, -1);
    this.#counts[member] = Number(isCounted);
    this.#add(member, 1);
    this.#mark(now);
  }

  #add(member: number, change: number): void {
    if (this.#counts[member] === 0) return;
    this.#audience += change;
    const stage = this.#stages[member];
    if (stage === Stage.knows) this.#knows += change;
    else if (stage === Stage.suspects) this.#suspects += change;
  }

  /** Drops every other point. */
  #thinOut(): void {
    const { points } = this;
    for (let i = 1; 2 * i < points.length; i++) points[i] = points[2 * i]!;
    points.length = Math.ceil(points.length / 2);
  }

  #mark(now: number): void {
    const ms = now - this.startedAt;
    const knows = this.#knows;
    const suspects = this.#suspects;
    if (this.points.at(-1)?.ms === ms) this.points.pop();
    if (this.points.length === mostPoints) this.#thinOut();
    this.points.push({ ms, knows, suspects });
    const reached = this.milestones;
    if (suspects > 0 && reached.firstKnows === undefined) reached.firstSuspects ??= ms;
    if (knows > 0) reached.firstKnows ??= ms;
    if (knows >= this.#audience / 2) reached.half ??= ms;
    if (knows >= 0.99 * this.#audience) reached.most ??= ms;
    if (knows >= this.#audience && this.#openVerdicts === 0) reached.all ??= ms;
    else delete reached.all;
    if (knows + suspects > 0) {
      this.#troubled = true;
      delete reached.clear;
    } else if (this.#troubled) reached.clear ??= ms;
    if (reached[endOf(this.subject)] === undefined) this.#finalCost = undefined;
    else this.#finalCost ??= { ms, packets: this.#packets, isFinal: true };
  }
}
