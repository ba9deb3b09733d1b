/** Channels: records the publications and subscriptions of a history, and lets the model in `tests/channel-model.ts` judge them. */
import type { ChannelMessage, ChannelSubscription } from "hearsay";
import {
  breachesOf,
  countableAmong,
  type Delivery,
  EARLY_MS,
  type Publication,
  type Stream,
} from "../../channel-model.ts";
import {
  type Checker,
  type Context,
  idOf,
  type Machine,
  type Process,
  RECOVERY_MS,
  type Violation,
  valueFor,
} from "../checker.ts";
import { type Call, has, type Scope } from "../history.ts";
import { brokenInvariants, channelsOf } from "./channel-states.ts";
import { SHORT_RETENTION_MS } from "./memory.ts";

const NEVER = Number.POSITIVE_INFINITY;
/** After a fault of this length, the members may not meet again within the time limit of `publish`. */
const CUT_OFF_MS = 20_000;

interface Message extends Publication {
  readonly sender: Process;
  readonly scope: Scope;
  /** Its number among the messages of its process in its channel. */
  readonly seq: number;
  readonly value: Uint8Array;
  /** The calls of `subscribe` that have received it, and when. */
  readonly receivers: Map<Reader, number>;
  settledAt: number;
  isResolved: boolean;
}

interface Reading extends Delivery {
  readonly from: string;
  /** The calls of `subscribe` that were open, on nodes that the receiver could reach. */
  readonly reachable: readonly Reader[];
  /** The processes that the receiver could not reach. */
  readonly cutOff: readonly Process[];
}

/** A subscription, with those that have resumed it. */
interface Subscription {
  readonly machine: Machine;
  readonly scope: Scope;
  readonly begunAt: number;
  /** The senders that a position has lacked when the subscription resumed from it. */
  readonly lacked: Set<Machine>;
  readonly readings: Reading[];
  readyAt: number;
  position?: ChannelSubscription["position"];
}

/** One call of `subscribe`. */
interface Reader {
  readonly process: Process;
  readonly subscription: Subscription;
  readonly stop: AbortController;
  /** By sender: the sum of the counts of `onMissed`, and the part of it that may be presumed. */
  readonly told: Map<string, number>;
  readonly presumed: Map<string, number>;
}

export class ChannelChecker implements Checker {
  readonly patienceMs: number;
  readonly #run: Context;
  readonly #messages: Message[] = [];
  readonly #readers: Reader[] = [];
  readonly #scopes: readonly Scope[];
  readonly #endedAt = new Map<Process, number>();
  readonly #insides = new WeakMap<Process, ReturnType<typeof channelsOf>>();
  #lastStamp = 0;
  /** When the history last had no fault. */
  #orderlyAt = 0;

  constructor(run: Context) {
    this.#run = run;
    this.patienceMs = run.history.nodes[0]!.zone ? 150_000 : RECOVERY_MS;
    this.#scopes = [...new Set(run.history.steps.flatMap((step) => (step.do === "publish" ? step.scope : [])))];
  }

  onStart(process: Process): void {
    const { subscribes, resumes = false } = process.machine.spec;
    if (subscribes) for (const scope of this.#scopes) this.#subscribe(process, scope, resumes);
  }

  onEnd(process: Process): void {
    this.#endedAt.set(process, this.#stamp());
    if (process.ending === "leave" || process.ending === "close") return;
    for (const message of this.#messages)
      if (message.sender === process) message.settledAt = Math.min(message.settledAt, this.#stamp());
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "publish") for (let i = 0; i < call.count; i++) this.#publish(process, call.scope, call.bytes);
    if (call.do !== "subscribe" && call.do !== "unsubscribe") return;
    this.#latestReader(process.machine, call.scope)?.stop.abort();
    if (call.do === "subscribe") this.#subscribe(process, call.scope, call.resumes ?? false);
  }

  check(): void {
    if (this.#run.isOrderly) this.#orderlyAt = this.#run.pool.now();
    for (const process of this.#scopes.includes("zone") ? this.#run.nodes : []) {
      const channels = this.#insides.get(process) ?? channelsOf(process.api);
      this.#insides.set(process, channels);
      for (const channel of channels.values())
        for (const text of brokenInvariants(channel)) this.#run.report("channels: state", `${process.name}: ${text}`);
    }
  }

  /** A loss is reported by the next message of the sender. */
  onHealed(): void {
    for (const process of this.#run.nodes)
      for (const scope of this.#scopes)
        if (this.#messages.some((one) => one.sender.machine === process.machine && one.scope === scope))
          this.#publish(process, scope, 0);
  }

  /** Only a message that has not arrived yet can still arrive. All other breaches are final. */
  unmet(): Violation[] {
    const waiting: Violation[] = [];
    const senders = new Set(this.#run.started.map(({ machine }) => machine));
    for (const subscription of new Set(this.#readers.map((reader) => reader.subscription)))
      for (const sender of senders)
        for (const { promise, text } of breachesOf(this.#streamOf(subscription, sender))) {
          const violation = { kind: `channels: ${promise}`, text: `${subscription.machine.name} ${text}` };
          if (promise === "never delivered") waiting.push(violation);
          else this.#run.report(violation.kind, violation.text);
        }
    for (const reader of this.#readers) this.#checkTold(reader);
    return waiting;
  }

  /** Whether the history so far has no fault, and retains all its messages. */
  get #isLossless(): boolean {
    const { isOrderly, history } = this.#run;
    return isOrderly && history.keptMessages === undefined && !has(history, "measure") && !has(history, "clock");
  }

  /** Whether a member can have been absent for the retention, after which a subscription presumes a loss. */
  get #mayPresume(): boolean {
    const maxAgeMs = has(this.#run.history, "measure") ? SHORT_RETENTION_MS : 600_000;
    return !this.#run.isOrderly && this.#run.pool.now() - this.#orderlyAt > maxAgeMs / 2;
  }

  /** `onMissed` counts no message twice, no old one, and none that has arrived. `countableAmong` has the one exception. */
  #checkTold(reader: Reader): void {
    const { scope, begunAt, lacked } = reader.subscription;
    const isAllowed = ({ settledAt, sender }: Message) => settledAt >= begunAt - EARLY_MS || lacked.has(sender.machine);
    const missing = this.#messages.filter((one) => one.scope === scope && !one.receivers.has(reader));
    const lost = missing.filter(isAllowed);
    const countable = scope === "all" ? countableAmong(missing, lost) : lost;
    for (const [from, told] of reader.told) {
      const most = countable.filter(({ sender }) => senderName(sender.machine, scope) === from).length;
      if (told - (reader.presumed.get(from) ?? 0) > most)
        this.#run.report(
          "channels: false missed",
          `${reader.process.name} is told of ${told} messages of ${from}, but lacks ${most}`,
        );
    }
  }

  #streamOf(subscription: Subscription, sender: Machine): Stream<Reading> {
    const { history } = this.#run;
    const { machine, scope, begunAt, readyAt, readings } = subscription;
    const isHeard = scope === "all" || sender.spec.zone === machine.spec.zone;
    const names = [senderName(sender, scope), `*.${sender.spec.zone}`];
    const isForgetful = has(history, "measure");
    const open = this.#readers.filter(isOpen);
    const hasHolder = (publication: Publication, reading?: Reading, mustReach = false) => {
      const { sender, receivers } = publication as Message;
      const isRunning = !sender.ending || (reading && this.#endedAt.get(sender)! > reading.at);
      if (isRunning && !(mustReach && reading?.cutOff.includes(sender))) return true;
      // A node's own messages end with its process.
      if (sender.machine === machine || isForgetful) return false;
      return (reading?.reachable ?? open).some((reader) => (receivers.get(reader) ?? NEVER) < (reading?.at ?? NEVER));
    };
    return {
      begunAt,
      readyAt,
      isOpen: open.some((reader) => reader.subscription === subscription),
      spansZones: scope === "all",
      isTold: this.#readers.some(
        (reader) => reader.subscription === subscription && names.some((one) => reader.told.has(one)),
      ),
      beginsAtRetained: subscription.lacked.has(sender),
      // A history that measures memory retains messages for seconds only. The messages of `onHealed` are still due.
      retained: isForgetful ? 1 : (history.keptMessages ?? 1024),
      publications: this.#messages.filter((one) => isHeard && one.sender.machine === sender && one.scope === scope),
      deliveries: readings.filter(({ from }) => from === senderName(sender, scope)),
      hasHolder,
    };
  }

  #latestReader(machine: Machine, scope: Scope): Reader | undefined {
    return this.#readers.findLast(
      ({ subscription }) => subscription.machine === machine && subscription.scope === scope,
    );
  }

  #subscribe(process: Process, scope: Scope, resumes: boolean): void {
    const { api, machine, name } = process;
    const earlier = this.#latestReader(machine, scope)?.subscription;
    const subscription: Subscription =
      resumes && earlier
        ? earlier
        : { machine, scope, begunAt: this.#stamp(), lacked: new Set(), readings: [], readyAt: NEVER };
    const reader: Reader = { process, subscription, stop: new AbortController(), told: new Map(), presumed: new Map() };
    const { position } = subscription;
    for (const { machine: sender } of position ? this.#run.started : [])
      if (!(senderName(sender, scope) in position!)) subscription.lacked.add(sender);
    const messages = api.channel("news", { scope }).subscribe({
      signal: reader.stop.signal,
      onMissed: ({ from, missed }) => {
        reader.told.set(from, (reader.told.get(from) ?? 0) + missed);
        if (missed === 1 && this.#mayPresume) reader.presumed.set(from, (reader.presumed.get(from) ?? 0) + 1);
        if (scope === "all" && !position && this.#isLossless)
          this.#run.report("channels: loss without a fault", `${name} is told of ${missed} messages of ${from}`);
      },
      ...(position && { position }),
    });
    subscription.position = messages.position;
    this.#readers.push(reader);
    process.handles = [...(process.handles ?? []), messages];
    const ready = messages.ready.then(
      () => {
        subscription.readyAt = Math.min(subscription.readyAt, this.#stamp());
        if (isOpen(reader)) subscription.position = messages.position;
      },
      (error) => (reader.stop.signal.aborted ? undefined : Promise.reject(error)),
    );
    void this.#run.call(process, `channel.subscribe ${scope}${position ? " from a position" : ""}`, ready);
    const read = async () => {
      for await (const message of messages) {
        this.#onMessage(reader, message);
        subscription.position = messages.position;
      }
    };
    if (scope === "zone") void this.#readOthers(reader).catch(() => {});
    read().catch((error) => process.ending ?? this.#run.report("channels: loop throws", `${name}: ${error}`));
  }

  /** A second subscription, with `self: false`. Its node is among the subscribers, and no member is that has never subscribed. */
  async #readOthers({ process: { api, name, machine }, stop: { signal } }: Reader): Promise<void> {
    const channel = api.channel("news");
    const subscription = channel.subscribe({ self: false, signal });
    await subscription.ready;
    const check = (names: string[]) => {
      const known = this.#readers.map(({ process }) => process.machine.name);
      if (!names.includes(machine.name) || names.some((one) => !known.includes(one)))
        this.#run.report("channels: subscribers", `${name} lists ${names.join(", ")}`);
    };
    channel.subscribers({ signal }).then(check, () => {});
    for await (const { from } of subscription)
      if (from === machine.name) this.#run.report("channels: self", `${name} receives its own message`);
  }

  #publish(sender: Process, scope: Scope, bytes: number): void {
    const seq = this.#messages.filter((one) => one.sender === sender && one.scope === scope).length + 1;
    const message: Message = {
      name: `message ${seq} of ${sender.name} (${scope})`,
      process: sender.name,
      sender,
      scope,
      seq,
      value: valueFor(this.#messages.length, bytes),
      receivers: new Map(),
      calledAt: this.#stamp(),
      settledAt: NEVER,
      isResolved: false,
    };
    this.#messages.push(message);
    const publishing = sender.api.channel("news", { scope }).publish(message.value);
    this.#checkTimeout(message, publishing);
    void this.#run.call(sender, `channel.publish ${message.name}`, publishing, ["TIMED_OUT"]).then((result) => {
      message.settledAt = Math.min(message.settledAt, this.#stamp());
      message.isResolved = result !== undefined;
    });
  }

  /** A call may time out only if its node is cut off for long. A lone node needs more than the call's 30 s to fail all its peers. */
  #checkTimeout({ name, sender, calledAt }: Message, publishing: Promise<unknown>): void {
    const run = this.#run;
    const isAlone = !run.nodes.some((other) => other !== sender && run.reaches(sender, other, true));
    publishing.catch((error) => {
      const isExcused = isAlone && run.disturbedAt > calledAt + CUT_OFF_MS;
      if (error.code === "TIMED_OUT" && !isExcused) run.report("calls: channel.publish rejects", `${name}: ${error}`);
    });
  }

  #onMessage(reader: Reader, { from, seq, value, missed, restarted }: ChannelMessage): void {
    const { process, subscription } = reader;
    const named = value instanceof Uint8Array && value.length >= 4 ? this.#messages[idOf(value)!] : undefined;
    const message = named && Buffer.compare(named.value, value as Uint8Array) === 0 ? named : undefined;
    const text = `${process.name} receives ${message?.name ?? "an unknown value"} with missed ${missed}`;
    this.#run.note(text);
    const isSender = ({ machine }: Process) => senderName(machine, subscription.scope) === from;
    if (!this.#run.started.some(isSender) || (message && seq !== message.seq))
      this.#run.report("channels: fields", `${text}, as ${seq} from ${from}`);
    const at = this.#stamp();
    const reachable = this.#readers.filter((other) => isOpen(other) && this.#run.reaches(process, other.process));
    const cutOff = this.#run.started.filter((other) => !this.#run.reaches(process, other));
    const presumed = (reader.presumed.get(from) ?? 0) + (reader.presumed.get(`*.${from.split(".")[1]}`) ?? 0);
    subscription.readings.push({ of: message, from, at, seq, missed, restarted, presumed, reachable, cutOff });
    message?.receivers.set(reader, at);
  }

  /** The virtual time, raised a little so that events of the same moment keep their order. */
  #stamp(): number {
    this.#lastStamp = Math.max(this.#run.pool.now(), this.#lastStamp + 0.001);
    return this.#lastStamp;
  }
}

const isOpen = ({ process, stop }: Reader) => !process.ending && !stop.signal.aborted;

const senderName = ({ name, spec }: Machine, scope: Scope) => (scope === "all" ? `${name}.${spec.zone}` : name);
