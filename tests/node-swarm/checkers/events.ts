/** User events and queries: the promises of docs/guides/user-events-and-queries.md. */
import { type Checker, type Context, isCalmSince, type Process, type Violation } from "../checker.ts";
import type { Call, Step } from "../history.ts";

/** The time in which a message reaches all members of a calm pool: ms. */
const SPREAD_MS = 2000;
/** An event's age omits its time in transit: ms. After a fault, the tree repeats an event for six seconds. */
const TRANSIT_MS = { calm: 100, disturbed: 7000 };
/** Each member on a query's way may send it for its time limit, and a short query for up to a second. */
const SLOW_HOPS = 3;
const SHORTEST_LIMIT_MS = 1000;

interface Message {
  readonly kind: "events" | "queries";
  readonly name: string;
  readonly sentAt: number;
  /** Only queries have a time limit. */
  readonly timeoutMs: number | undefined;
  /** The processes that were ready when the message was sent. */
  readonly audience: readonly Process[];
  readonly receivers: Set<Process>;
  /** No fault has happened shortly before the message, or while it spread. */
  isCalm: boolean;
}

export class EventChecker implements Checker {
  readonly #run: Context;
  readonly #messages = new Map<string, Message>();
  readonly #pauses: { readonly ms: number; readonly until: number }[] = [];

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    const receive = ({ name }: { readonly name: string }) => this.#onReceipt(this.#messages.get(name)!, process);
    process.api.on("user-event", receive).on("query", receive);
  }

  onCall(call: Call, process: Process): void {
    if (call.do === "event") {
      const name = this.#add("events", process);
      void this.#run.call(process, `userEvent ${name}`, process.api.userEvent(name));
    } else if (call.do === "query") {
      const name = this.#add("queries", process, call.timeoutMs);
      const query = process.api.query(name, undefined, { timeout: call.timeoutMs });
      void this.#run.call(process, `query ${name}`, query.started);
    }
  }

  onFault(step: Step): void {
    const now = this.#run.pool.now();
    if (step.do === "pause") this.#pauses.push({ ms: step.ms, until: now + step.ms });
    const isDeploy = step.do === "start" || (step.do === "stop" && step.by === "leave");
    if (isDeploy) return;
    for (const message of this.#messages.values()) if (now < message.sentAt + SPREAD_MS) message.isCalm = false;
  }

  check(): void {
    for (const message of this.#messages.values()) {
      if (!message.isCalm || this.#run.pool.now() < message.sentAt + SPREAD_MS) continue;
      for (const { name } of lacking(message))
        this.#run.report(`${message.kind}: missed in a calm pool`, `${name} lacks ${message.name}`);
    }
  }

  /** Push/pulls repair all losses of events. */
  *unmet(): Iterable<Violation> {
    for (const message of this.#messages.values()) {
      const isRemembered = message.kind === "events" && [...message.receivers].some(({ ending }) => !ending);
      if (!isRemembered) continue;
      for (const { name } of lacking(message))
        yield { kind: "events: never repaired", text: `${name} lacks ${message.name}` };
    }
  }

  /** Records a new message, and returns its name. */
  #add(kind: Message["kind"], sender: Process, timeoutMs?: number): string {
    const run = this.#run;
    const name = `${this.#messages.size} of ${sender.name}`;
    const sentAt = run.pool.now();
    const audience = run.nodes.filter(({ readyAt }) => readyAt !== undefined);
    const residents = audience.filter(({ machine }) => !machine.spec.isGuest);
    const isConnected = [sender, ...residents].every((from) => residents.every((to) => run.reaches(from, to)));
    const isCalm = isConnected && isCalmSince(run, sentAt);
    this.#messages.set(name, { kind, name, sentAt, timeoutMs, audience, receivers: new Set(), isCalm });
    return name;
  }

  #onReceipt({ kind, name, sentAt, timeoutMs, receivers, isCalm }: Message, process: Process): void {
    const run = this.#run;
    const ageMs = run.pool.now() - sentAt;
    const text = `${process.name} gets ${name} after ${ageMs} ms`;
    run.note(text);
    if (receivers.has(process)) run.report(`${kind}: twice`, text);
    receivers.add(process);
    // A message waits in the socket of a paused receiver, which then passes it on.
    const pausedMs = this.#pauses.reduce((sum, { ms, until }) => (until >= sentAt ? sum + ms : sum), 0);
    if (timeoutMs === undefined) {
      const transitMs = (isCalm ? TRANSIT_MS.calm : TRANSIT_MS.disturbed) + pausedMs;
      if (sentAt + transitMs < process.startedAt) run.report("events: from before the start", text);
    } else if (ageMs > SLOW_HOPS * Math.max(timeoutMs, SHORTEST_LIMIT_MS) + pausedMs) run.report("queries: late", text);
  }
}

/** The processes of a message's audience that still run, and have not received it. */
function lacking({ audience, receivers }: Message): Process[] {
  return audience.filter((process) => !process.ending && !receivers.has(process));
}
