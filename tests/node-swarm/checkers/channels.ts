/** Channels (docs/channels.md): a ready subscription receives each message once and in order, and `missed` counts the exceptions exactly. */
import type { ChannelMessage } from "hearsay";
import { type Checker, type Context, idOf, type Process, type Violation, valueFor } from "../checker.ts";
import { type Call, has, type Scope } from "../history.ts";

interface Message {
  readonly id: number;
  readonly sender: Process;
  readonly scope: Scope;
  /** Its number among the messages of its process in its channel. */
  readonly seq: number;
  /** The subscriptions that were ready when it was published. */
  readonly audience: readonly Reader[];
  isResolved: boolean;
}

interface Reader {
  readonly process: Process;
  readonly scope: Scope;
  isReady: boolean;
  readonly received: Set<Message>;
  /** By the name of a sender's machine: its last message. */
  readonly senders: Map<string, Message>;
}

export class ChannelChecker implements Checker {
  readonly patienceMs = 150_000;
  readonly #run: Context;
  readonly #messages: Message[] = [];
  readonly #readers: Reader[] = [];
  readonly #scopes: readonly Scope[];
  /** Whether the settings keep all messages until the history ends. */
  readonly #keepsAll: boolean;

  constructor(run: Context) {
    const { history } = run;
    this.#run = run;
    this.#scopes = [...new Set(history.steps.flatMap((step) => (step.do === "publish" ? step.scope : [])))];
    this.#keepsAll = history.keptMessages === undefined && !has(history, "measure");
  }

  onStart(process: Process): void {
    if (!process.machine.spec.subscribes) return;
    for (const scope of this.#scopes) {
      const reader: Reader = { process, scope, isReady: false, received: new Set(), senders: new Map() };
      const subscription = process.api.channel("news", { scope }).subscribe();
      this.#readers.push(reader);
      process.handles = [...(process.handles ?? []), subscription];
      void this.#run.call(process, `channel.subscribe ${scope}`, subscription.ready).then((result) => {
        reader.isReady = result !== undefined;
      });
      const read = async () => {
        for await (const message of subscription) this.#onMessage(reader, message);
      };
      if (scope === "zone") void this.#readOthers(process).catch(() => {});
      read().catch((error) => process.ending ?? this.#run.report("channels: loop throws", `${process.name}: ${error}`));
    }
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "publish") for (let i = 0; i < call.count; i++) this.#publish(process, call.scope, call.bytes);
  }

  /** A loss is reported by the next message of the sender. */
  onHealed(): void {
    for (const process of this.#run.nodes)
      for (const scope of this.#scopes)
        if (this.#messages.some((one) => one.sender.machine === process.machine && one.scope === scope))
          this.#publish(process, scope, 0);
  }

  *unmet(): Iterable<Violation> {
    const readers = this.#readers.filter(({ process }) => !process.ending);
    for (const reader of readers)
      for (const message of this.#messages) {
        if (!this.#isOwed(reader, message)) continue;
        const { sender } = message;
        const isKept = this.#keepsAll && (!sender.ending || readers.some(({ received }) => received.has(message)));
        const isPassed = (reader.senders.get(sender.machine.name)?.id ?? -1) > message.id;
        const text = `${reader.process.name} lacks ${nameOf(message)}`;
        if (isKept && isPassed) yield { kind: "channels: skipped", text };
        if ((isKept || !sender.ending) && !isPassed) yield { kind: "channels: never delivered", text };
      }
  }

  /** A second subscription, with `self: false`. Its node is among the subscribers, and no member is that has never subscribed. */
  async #readOthers({ api, name, machine }: Process): Promise<void> {
    const channel = api.channel("news");
    const subscription = channel.subscribe({ self: false });
    await subscription.ready;
    const check = (names: string[]) => {
      const known = this.#readers.map(({ process }) => process.machine.name);
      if (!names.includes(machine.name) || names.some((one) => !known.includes(one)))
        this.#run.report("channels: subscribers", `${name} lists ${names.join(", ")}`);
    };
    channel.subscribers().then(check, () => {});
    for await (const { from } of subscription)
      if (from === machine.name) this.#run.report("channels: self", `${name} receives its own message`);
  }

  #isOwed(reader: Reader, message: Message): boolean {
    return message.isResolved && message.audience.includes(reader) && !reader.received.has(message);
  }

  #publish(sender: Process, scope: Scope, bytes: number): void {
    const { zone } = sender.machine.spec;
    const message: Message = {
      id: this.#messages.length,
      sender,
      scope,
      seq: this.#messages.filter((one) => one.sender === sender && one.scope === scope).length + 1,
      audience: this.#readers.filter(
        (one) => one.isReady && one.scope === scope && (scope === "all" || one.process.machine.spec.zone === zone),
      ),
      isResolved: false,
    };
    this.#messages.push(message);
    const publishing = sender.api.channel("news", { scope }).publish(valueFor(message.id, bytes));
    void this.#run.call(sender, `channel.publish ${nameOf(message)}`, publishing).then((result) => {
      message.isResolved = result !== undefined;
    });
  }

  #onMessage(reader: Reader, { from, seq, value, missed, restarted }: ChannelMessage): void {
    const message = this.#messages[idOf(value)!]!;
    const { name, spec } = message.sender.machine;
    const text = `${reader.process.name} receives ${nameOf(message)} with missed ${missed}`;
    const report = (kind: string, more: string) => this.#run.report(`channels: ${kind}`, `${text}, ${more}`);
    this.#run.note(text);
    const last = reader.senders.get(name);
    if (
      from !== (reader.scope === "all" ? `${name}.${spec.zone}` : name) ||
      seq !== message.seq ||
      message.scope !== reader.scope
    )
      report("fields", `as ${seq} from ${from}`);
    if (last && last.id >= message.id) {
      report(reader.received.has(message) ? "twice" : "order", `after ${nameOf(last)}`);
      return;
    }
    if (last && restarted !== (last.sender !== message.sender))
      report("restarted", `${restarted} after ${nameOf(last)}`);
    const between = this.#messages
      .slice(last ? last.id + 1 : 0, message.id)
      .filter((one) => one.sender.machine.name === name && one.scope === reader.scope);
    // A subscriber cannot count the messages of a process that has ended if no running member has them. Across zones, `missed` can also be too
    // low for the first message.
    const isCounted = (one: Message) =>
      one.sender === message.sender && (reader.scope === "zone" || last !== undefined);
    const owed = between.filter((one) => isCounted(one) && one.audience.includes(reader));
    const least = last?.sender === message.sender ? between.length : owed.length;
    if (missed < least || missed > between.length) report("missed", `instead of ${least} to ${between.length}`);
    reader.received.add(message);
    reader.senders.set(name, message);
  }
}

const nameOf = ({ sender, seq, scope }: Message) => `message ${seq} of ${sender.name} (${scope})`;
