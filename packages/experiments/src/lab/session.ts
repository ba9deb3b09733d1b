/**
 * A session in the lab: a pool, the actions of the visitor with their times, and the story that they started. All of it follows
 * from the settings and the actions, so that any earlier moment can be computed again.
 */
import { type SwimConfig, settingWord, swimSettings } from "@hearsay/core";
import { SwimCluster } from "@hearsay/sim/scenario/swim-cluster";
import { durationText, nodesText } from "@hearsay/sim/scenario/syntax";
import { hasAction, inPoolOf, type LabAction, scenarioLine } from "./action.ts";
import { EpidemicModel } from "./epidemic-model.ts";
import { HeartbeatModel } from "./heartbeat-model.ts";
import type { MemberLists } from "./member-lists.ts";
import { type LabListener, type LabModel, type MakeModel, Process, View } from "./model.ts";
import { PoolModel } from "./pool-model.ts";
import { foundersOf, hasHearsayNodes, isEpidemic, type LabSettings, latencySigma, swimChanges } from "./settings.ts";
import { type MemberCause, Stage, Story, type Subject } from "./story.ts";
import { Views } from "./views.ts";

export interface TimedAction {
  /** Virtual time: whole ms. */
  readonly at: number;
  readonly action: LabAction;
}

/** Times are multiples of this power of two, so that their sums are exact: ms. */
const tickMs = 1 / 16;

export class Session {
  readonly settings: LabSettings;
  /** Called for each message. */
  onMessage: LabListener["onMessage"] | undefined;
  story: Story | undefined;
  /** The two stories before the present one, oldest first. */
  earlier: readonly Story[] = [];
  /** In the order of their times. Those after `now` are carried out when their time comes. */
  readonly #script: TimedAction[];
  readonly #model: LabModel;
  readonly #views: Views;
  /** Until when each member's process is suspended: ms; Infinity for dead members. */
  readonly #pausedUntil: Float64Array;
  readonly #sides: Uint8Array;
  #done = 0;
  #followsKey = false;
  readonly #makeModel: MakeModel | undefined;

  /** @param makeModel for pools of complete Hearsay nodes: `hearsayModel` of `hearsay-model.ts` */
  constructor(settings: LabSettings, script: readonly TimedAction[] = [], makeModel?: MakeModel) {
    const { mode, members } = settings;
    this.#makeModel = makeModel;
    this.settings = settings;
    this.#script = script
      .filter(({ action }) => hasAction(mode, action.type))
      .map(({ at, action }) => ({ at, action: inPoolOf(members, action) }));
    this.#views = new Views(members);
    this.#pausedUntil = new Float64Array(members);
    this.#sides = new Uint8Array(members);
    const listener: LabListener = {
      onView: (observer, about, view) => this.#onView(observer, about, view),
      onRumour: (member) => {
        if (this.story?.subject.kind === "rumour") this.story.set(member, Stage.knows, this.#model.now);
      },
      onMessage: (from, to, content, sentAt, arrivesAt) => {
        this.story?.countPacket();
        this.onMessage?.(from, to, content, sentAt, arrivesAt);
      },
    };
    if (makeModel) this.#model = makeModel(settings, listener);
    else if (isEpidemic(mode)) this.#model = new EpidemicModel(settings, listener, this);
    else if (mode !== "swim") this.#model = new HeartbeatModel(settings, listener);
    else this.#model = new PoolModel(settings, listener, "memberlist", (pool, notify) => new SwimCluster(pool, notify));
  }

  /** Virtual time: ms. */
  get now(): number {
    return this.#model.now;
  }

  get script(): readonly TimedAction[] {
    return this.#script;
  }

  /** State of a member's process. */
  process(member: number): Process {
    const until = this.#pausedUntil[member]!;
    return until === Number.POSITIVE_INFINITY ? Process.dead : until > this.now ? Process.paused : Process.runs;
  }

  /** Side of the last cut, by member: 0 or 1. */
  get sides(): Uint8Array {
    return this.#sides;
  }

  /** By member: its stage in the story. A dead member has none. */
  get stages(): Uint8Array {
    return this.#sides.map((_, member) => {
      if (this.story === undefined || this.process(member) === Process.dead) return Stage.unaware;
      const stage = this.story.stages[member]!;
      return stage === Stage.knows && this.#hasForgotten(member, this.story.subject) ? Stage.forgot : stage;
    });
  }

  /** By member: the worst `View` that another member has of it. */
  get reputations(): Uint8Array {
    return this.#sides.map((_, member) => this.#views.worstOf(member));
  }

  /** Undefined for protocols other than SWIM. */
  get lists(): MemberLists | undefined {
    return this.#model.lists;
  }

  /** By member: its value of the shared key, or "". Undefined before a write, and after the next rumour or fault. */
  get values(): string[] | undefined {
    if (!this.#followsKey) return undefined;
    return Array.from(this.#sides, (_, member) => this.#model.valueAt?.(member) ?? "");
  }

  /** Lets at least one tick pass. */
  run(ms: number): void {
    this.#runTo(this.now + Math.max(1, Math.round(ms / tickMs)) * tickMs);
  }

  /** Carries out an action at the next whole millisecond. Actions that were still to come are dropped. */
  act(action: LabAction): void {
    if (!hasAction(this.settings.mode, action.type)) return;
    const at = Math.ceil(this.now);
    this.#runTo(at);
    this.#script.length = this.#done;
    this.#script.push({ at, action: inPoolOf(this.settings.members, action) });
    this.#runTo(at);
  }

  /** The same session at its start, with the actions of this one still to come. */
  again(): Session {
    return new Session(this.settings, this.#script, this.#makeModel);
  }

  /** The session as a scenario, up to now: `hearsay sim run` repeats it. Undefined if a scenario cannot have this pool or action. */
  scenario(): string | undefined {
    const { mode, members, seed, latencyMs, loss, hasNewcomer } = this.settings;
    if (mode !== "swim" || hasHearsayNodes(this.settings)) return undefined;
    const lines = [`nodes ${members} seed ${seed}`];
    for (const [key, value] of Object.entries(swimChanges(this.settings))) lines.push(configLine(key, value));
    lines.push(`latency lognormal ${durationText(latencyMs)} ${latencySigma}`);
    if (loss > 0) lines.push(`loss ${loss}`);
    lines.push(hasNewcomer ? `warm ${nodesText(foundersOf(this.settings))}` : "warm");
    let now = 0;
    const advance = (to: number) => {
      if (to > now) lines.push(`advance ${to - now}ms`);
      now = to;
    };
    for (const { at, action } of this.#script.slice(0, this.#done)) {
      if (action.type === "accuse" || action.type === "write") return undefined;
      advance(at);
      lines.push(scenarioLine(action));
    }
    advance(Math.ceil(this.now));
    return `${lines.join("\n")}\n`;
  }

  #runTo(end: number): void {
    for (;;) {
      const next = this.#script[this.#done];
      if (next === undefined || next.at > end) break;
      this.#model.run(next.at - this.now);
      this.#done++;
      this.#begin(next.action);
      this.#model.act(next.action);
    }
    if (end > this.now) this.#model.run(end - this.now);
  }

  /** Notes the direct effects of an action, and starts its story. */
  #begin(action: LabAction): void {
    const { now } = this;
    if (action.type !== "heal") this.#followsKey = action.type === "write";
    switch (action.type) {
      case "write":
        return;
      case "infect":
        this.#tell({ kind: "rumour", member: action.member }, () => Stage.unaware);
        return;
      case "join":
        this.#tell({ kind: "join", member: action.member, via: action.via }, () => Stage.unaware);
        return;
      case "kill":
      case "crash":
        this.#setDead(action.member, true);
        this.#tellOf(action.member, action.type === "kill" ? "killed" : "crashed");
        return;
      case "restart":
        this.#setDead(action.member, false);
        this.#tellOf(action.member, "restarted");
        return;
      case "pause":
        this.#pausedUntil[action.member] = Math.max(this.#pausedUntil[action.member]!, now + action.ms);
        this.#tellOf(action.member, "paused");
        return;
      case "slow":
        for (const member of action.members) {
          this.#pausedUntil[member] = Math.max(this.#pausedUntil[member]!, now + action.ms);
        }
        this.#tell({ kind: "accused", slow: action.members }, (member) => this.#views.worstOf(member));
        return;
      case "accuse":
        this.#tellOf(action.member, "accused");
        return;
      case "cut":
        this.#sides.fill(0);
        for (const member of action.members) this.#sides[member] = 1;
        this.#tellOfPool("cut");
        return;
      case "cut-link":
        this.#tellOfPool("link");
        return;
      case "heal":
        this.#sides.fill(0);
        this.#tellOfPool("healed");
    }
  }

  #setDead(member: number, isDead: boolean): void {
    this.#pausedUntil[member] = isDead ? Number.POSITIVE_INFINITY : 0;
    this.#views.setDead(member, isDead);
    if (isEpidemic(this.settings.mode)) this.story?.setCounted(member, !isDead, this.now);
  }

  #hasForgotten(observer: number, subject: Subject): boolean {
    const { lists } = this;
    if (lists === undefined) return false;
    if (subject.kind === "member") return !lists.has(observer, subject.member);
    return subject.kind === "pool" && !this.#views.holdsDead(observer, (about) => lists.has(observer, about));
  }

  #tellOf(member: number, cause: MemberCause): void {
    this.#tell({ kind: "member", member, cause }, (observer) => this.#views.of(observer, member));
  }

  #tellOfPool(cause: "cut" | "link" | "healed"): void {
    const openVerdicts = cause === "cut" ? this.#countOpenVerdicts() : 0;
    this.#tell({ kind: "pool", cause }, (observer) => this.#views.worstBy(observer), openVerdicts);
  }

  /** The living members on one side of the cut. */
  #livingOn(side: number): number[] {
    return [...this.#sides.keys()].filter((one) => this.#sides[one] === side && this.process(one) !== Process.dead);
  }

  #countOpenVerdicts(): number {
    const others = this.#livingOn(1);
    let count = 0;
    for (const a of this.#livingOn(0)) {
      for (const b of others)
        count += Number(this.#views.of(a, b) !== View.dead) + Number(this.#views.of(b, a) !== View.dead);
    }
    return count;
  }

  #isAcrossCut(a: number, b: number): boolean {
    return this.#sides[a] !== this.#sides[b] && this.process(a) !== Process.dead && this.process(b) !== Process.dead;
  }

  #tell(subject: Subject, stageOf: (member: number) => Stage, openVerdicts = 0): void {
    // In an epidemic without a failure detector, members know of nothing but the rumour.
    if (isEpidemic(this.settings.mode) && subject.kind !== "rumour") return;
    const running = Uint8Array.from(this.#pausedUntil, (until) => (until === Number.POSITIVE_INFINITY ? 0 : 1));
    if (this.story) this.earlier = [...this.earlier.slice(-1), this.story];
    this.story = new Story(subject, this.now, running, stageOf, openVerdicts);
  }

  #onView(observer: number, about: number, view: View): void {
    const opened = Number(this.#views.of(observer, about) === View.dead) - Number(view === View.dead);
    this.#views.set(observer, about, view);
    const { story, now } = this;
    if (story === undefined) return;
    const { subject } = story;
    if (subject.kind === "pool") story.set(observer, this.#views.worstBy(observer), now);
    else if (subject.kind === "accused") story.set(about, this.#views.worstOf(about), now);
    else if (subject.kind === "member" && subject.member === about) story.set(observer, view, now);
    else if (subject.kind === "join" && subject.member === about) story.set(observer, Stage.knows, now);
    if (subject.kind === "pool" && subject.cause === "cut" && this.#isAcrossCut(observer, about))
      story.addOpenVerdicts(opened, now);
  }
}

function configLine(key: string, value: number | boolean): string {
  const isTime = typeof value === "number" && swimSettings[key as keyof SwimConfig].kind === "ms";
  const text = typeof value === "boolean" ? (value ? "on" : "off") : isTime ? durationText(value) : value;
  return `config ${settingWord(key)} ${text}`;
}
