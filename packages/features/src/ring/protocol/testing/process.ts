/** A model of one process: the driver of a real hand-over machine, and a holder that keeps a copy of each key's state. */
import type { Ask, HandOverEvent, View } from "../contract.ts";
import { Stage } from "../drain-tag.ts";
import { HandOver } from "../hand-over.ts";
import { CHECK_MS } from "../limits.ts";
import type { Answer, Question } from "../messages.ts";
import { type Claim, keys, MemberList, names, rankingOf } from "./member-list.ts";
import type { Message, Network } from "./network.ts";

/** The time limit of a release, and the interval of the checks while the machine waits: ms. */
const RELEASE_MS = 3000;
const TICK_MS = 1000;

/** The state of a key in the memory of a process, or in transit. */
export interface Copy {
  readonly key: string;
  /** The processes that have confirmed a write which this copy lacks. */
  readonly outdatedBy: Set<Process>;
}

export interface Surroundings {
  readonly network: Network;
  /** A cache moves its copies to their next owners. Otherwise a release saves them. */
  readonly isCache: boolean;
  readonly processes: ReadonlyMap<string, Process>;
  /** Rises with each call. */
  nextNumber(): number;
}

interface Release {
  readonly until: number;
  readonly term: string;
  copies: Copy[];
  /** The time of the next offers. */
  dueAt: number;
}

export class Process {
  readonly name: string;
  readonly list = new MemberList();
  readonly machine: HandOver;
  readonly copies = new Map<string, Copy>();
  isJoining = true;
  isSteppedOut = false;
  hasEnded = false;
  /** Whether the holder has had to drop all copies. */
  hasDroppedAll = false;
  readonly #world: Surroundings;
  readonly #network: Network;
  /** The questions under way, with their deadlines. */
  readonly #asks = new Map<Ask, number>();
  #release: Release | undefined;
  #isLeaving = false;
  #ranAt = 0;

  constructor(world: Surroundings, name: string) {
    const { list } = this;
    const { isCache, network } = world;
    this.name = name;
    this.#world = world;
    this.#network = network;
    list.merge({ name, state: "alive", incarnation: 0, stage: Stage.out, term: undefined });
    const view: View = {
      changes: list,
      holders: list,
      ring: () => list.ring,
      rankingOf,
      member: (member) => list.claims.get(member),
      poolSize: () => list.living.length,
      hasSuspects: () => list.living.some((member) => !network.connects(name, member) || network.paused.has(member)),
      arbitersOf: () => list.living,
      ownTags: () => this.claim.stage + this.claim.term,
      isJoining: () => this.isJoining,
      seeksPool: () => false,
      isStarting: () => false,
      isSteppedOut: () => this.isSteppedOut,
      isDoneWith: () => false,
    };
    const newTerm = () => String(100 + world.nextNumber());
    const settings = { name, ring: "ring", isNamed: true, movesData: isCache, reportsWrites: isCache, newTerm };
    this.machine = new HandOver(settings, view, network.now);
    this.#drain();
  }

  get claim(): Claim {
    return this.list.claims.get(this.name)!;
  }

  get nextDeadline(): number {
    const { machine } = this;
    if (this.isJoining) return this.#ranAt + CHECK_MS;
    const isCalm = machine.holdsShare && (!this.#world.isCache || machine.unconfirmedMs === Number.NEGATIVE_INFINITY);
    const checkAt = isCalm ? Number.POSITIVE_INFINITY : this.#ranAt + TICK_MS;
    const releaseAt = this.#release?.until ?? checkAt;
    // Coarse timers keep the number of repeated questions small.
    const askAt = Math.max(machine.asker.nextDeadline(), this.#ranAt + TICK_MS);
    return Math.min(checkAt, releaseAt, askAt, ...this.#asks.values());
  }

  toString(): string {
    const { name, stage, term } = this.claim;
    return `${name} ${stage}${term} ${this.machine.states.phase}, lists ${this.list.digest()}, holds ${[...this.copies.keys()]}`;
  }

  holds(key: string): boolean {
    return this.copies.has(key) || this.#release?.copies.some((copy) => copy.key === key) === true;
  }

  leave(): void {
    this.#isLeaving = true;
    this.#current.exit("leave");
  }

  /** Takes a claim of gossip, and refutes a claim of its own death. */
  hear(claim: Claim): void {
    if (claim.name !== this.name) this.list.merge(claim);
    else if (claim.state === "dead" && claim.incarnation >= this.claim.incarnation) this.#announce({});
  }

  tell(to: string, claim = this.claim): void {
    this.#send("claim", to, (receiver) => receiver.hear(claim));
  }

  /** Does all work that is due. */
  run(): void {
    const { now } = this.#network;
    this.#ranAt = now;
    for (const [ask, deadline] of this.#asks) if (deadline <= now) this.#onAnswer(ask, undefined);
    do {
      this.#continueRelease();
      this.#current.handleTimeout();
    } while (this.#drain());
    if (!this.#isLeaving || this.machine.releases.isBusy) return;
    this.#announce({ state: "left", stage: Stage.out });
    this.hasEnded = true;
  }

  get #current(): HandOver {
    do this.machine.follow(this.#network.now);
    while (this.#drain());
    return this.machine;
  }

  /** Returns whether an event has asked for a further call of the machine. */
  #drain(): boolean {
    let hasProgress = false;
    for (let event = this.machine.pollEvent(); event; event = this.machine.pollEvent()) {
      hasProgress ||= event.type === "progress";
      this.#perform(event);
    }
    return hasProgress;
  }

  #perform(event: HandOverEvent): void {
    if (event.type === "mark") this.#announce(event.mark);
    else if (event.type === "outdated") this.#dropAll();
    else if (event.type === "notice") this.#ask(event.question);
    else if (event.type === "ask") {
      this.#asks.set(event, this.#network.now + event.timeoutMs);
      this.#ask(event.question, event);
    }
  }

  #announce(change: Partial<Claim>): void {
    this.list.merge({ ...this.claim, ...change, incarnation: this.#world.nextNumber() });
    for (const name of names) if (name !== this.name) this.tell(name);
  }

  /** A request belongs to a connection, so it reaches no later process of the receiver's name. */
  #send(kind: Message["kind"], to: string, receive: (receiver: Process) => void): void {
    const addressee = this.#world.processes.get(to);
    const deliver = () => {
      const receiver = kind === "claim" ? this.#world.processes.get(to) : addressee;
      if (receiver && !receiver.hasEnded) receive(receiver);
    };
    this.#network.send({ kind, from: this.name, to, deliver });
  }

  #ask(question: Question, ask?: Ask): void {
    this.#send("question", question.to, (receiver) => {
      const answer = receiver.#current.handleQuestion(question);
      if (ask) receiver.#send("answer", this.name, (asker) => asker.#onAnswer(ask, answer));
    });
  }

  #onAnswer(ask: Ask, answer: Answer | undefined): void {
    if (this.#asks.delete(ask)) this.#current.handleAnswer(ask, answer);
  }

  #dropAll(): void {
    this.hasDroppedAll = true;
    this.copies.clear();
    if (this.#release) this.#release.copies = [];
  }

  #continueRelease(): void {
    const { releases } = this.#current;
    const { now } = this.#network;
    while (releases.isBusy) {
      const release = (this.#release ??= this.#beginRelease());
      if (release.copies.length > 0 && now < release.until) {
        this.#deliver(release);
        return;
      }
      this.#release = undefined;
      releases.end();
    }
  }

  #beginRelease(): Release {
    const { releases, term } = this.machine;
    const { now } = this.#network;
    const batch = releases.begin();
    if (batch.isLost) this.#dropAll();
    const copies = keys.filter((key) => releases.isIn(batch, key)).flatMap((key) => this.copies.get(key) ?? []);
    for (const { key } of copies) this.copies.delete(key);
    return { until: now + RELEASE_MS, term, copies, dueAt: now };
  }

  #deliver(release: Release): void {
    const { now } = this.#network;
    const { isCache } = this.#world;
    if (now < release.dueAt || (isCache && this.machine.isInDoubt)) return;
    release.dueAt = Number.POSITIVE_INFINITY;
    if (!isCache || this.machine.term !== release.term) {
      this.#send("save", this.name, () => (release.copies = []));
      return;
    }
    release.copies = release.copies.filter(({ key }) => !this.machine.releases.isOutdated(key));
    for (const owner of this.list.ring.names) {
      const share = release.copies.filter(({ key }) => this.list.ring.rank(key, 1)[0] === owner);
      if (share.length > 0) this.#offer(release, owner, share);
    }
  }

  #offer(release: Release, owner: string, share: readonly Copy[]): void {
    const sentAt = this.#network.now;
    this.#send("offer", owner, (receiver) => {
      const done = share.filter((copy) => {
        const decision = receiver.#current.handleOffer(this.name, copy.key, sentAt);
        // A write may have been a delete, so no later offer replaces an outdated copy.
        const isOutdated = (receiver.copies.get(copy.key)?.outdatedBy.size ?? 0) > 0;
        if (decision === "adopt" && !isOutdated) receiver.copies.set(copy.key, copy);
        return decision !== "later";
      });
      receiver.#send("answer", this.name, () => {
        release.copies = release.copies.filter((copy) => !done.includes(copy));
        if (done.length < share.length) release.dueAt = this.#network.now + TICK_MS;
      });
    });
  }
}
