/**
 * Keeps a join from overtaking a departure in another handler. With one script for joins and one for departures, the removal would
 * otherwise delete the new entry of a member that has moved. A join waits outside its handler's queue, so other events pass it.
 */
import type { Member } from "@hearsay/node/api/api";
import type { AgentEvent, MemberBatch } from "../agent-event.ts";
import { takes, wantedPart } from "../config/handler-spec.ts";
import type { EventHandler } from "./event-handler.ts";

/** Longest wait of a join. A notifier that hangs looks like a slow removal, and must not keep servers out of a list: ms. */
const MAX_WAIT_MS = 10_000;

/** A departure that a handler without joins has not finished. Scripts get no port, so an address has none. */
interface Removal {
  readonly kind: MemberBatch["kind"];
  readonly names: ReadonlySet<string>;
  readonly addresses: ReadonlySet<string>;
}

/** The joins of one batch that wait, and the later updates of their members, by name. */
interface Wait {
  readonly handler: EventHandler;
  readonly joins: Map<string, Member>;
  readonly updates: Map<string, Member>;
  readonly removals: Set<Removal>;
  readonly timer: NodeJS.Timeout;
}

export class JoinOrder {
  readonly #removals = new Set<Removal>();
  readonly #waits = new Set<Wait>();
  readonly #onOverdue: () => void;

  constructor(onOverdue: () => void) {
    this.#onOverdue = onOverdue;
  }

  /** Number of events that wait. */
  get waiting(): number {
    return this.#waits.size;
  }

  holdsJoinsOf(handler: EventHandler): boolean {
    return [...this.#waits].some((wait) => wait.handler === handler);
  }

  /** Passes an event to each handler whose filter matches, now or later. */
  handle(event: AgentEvent, handlers: readonly EventHandler[]): void {
    if (isDepartureBatch(event)) this.#cancelJoins(event);
    else if (event.kind === "member-update") this.#refreshJoins(event);
    for (const handler of handlers) {
      const wanted = wantedPart(handler.spec, event);
      if (wanted === undefined) continue;
      if (wanted.kind === "member-join") this.#offerJoins(handler, wanted.members);
      else if (wanted.kind === "member-update") this.#offerUpdates(handler, wanted.members);
      else if (isDepartureBatch(wanted) && !takes(handler.spec, "member-join")) this.#offerRemoval(handler, wanted);
      else handler.enqueue(wanted);
    }
  }

  /** Drops the joins that wait. */
  close(): void {
    for (const { timer } of this.#waits) clearTimeout(timer);
    this.#waits.clear();
  }

  /** A join that ran after its member's next departure would list that member for good. */
  #cancelJoins({ members }: MemberBatch): void {
    for (const wait of this.#waits) {
      for (const { name } of members) {
        wait.joins.delete(name);
        wait.updates.delete(name);
      }
      if (wait.joins.size === 0) this.#release(wait);
    }
  }

  /** An update in another handler passes the join, which would then restore the older tags. */
  #refreshJoins({ members }: MemberBatch): void {
    for (const { joins } of this.#waits) {
      for (const member of members) if (joins.has(member.name)) joins.set(member.name, member);
    }
  }

  #offerRemoval(handler: EventHandler, batch: MemberBatch): void {
    const names = new Set(batch.members.map(({ name }) => name));
    const addresses = new Set(batch.members.map(({ address }) => address));
    const removal = { kind: batch.kind, names, addresses };
    this.#removals.add(removal);
    handler.enqueue(batch, () => {
      this.#removals.delete(removal);
      for (const wait of this.#waits) {
        wait.removals.delete(removal);
        if (wait.removals.size === 0) this.#release(wait);
      }
    });
  }

  #offerJoins(handler: EventHandler, members: readonly Member[]): void {
    // A handler that takes the departure itself has the right order in its own queue.
    const foreign = [...this.#removals].filter(({ kind }) => !takes(handler.spec, kind));
    const removals = new Set<Removal>();
    const joins = new Map<string, Member>();
    const free: Member[] = [];
    for (const member of members) {
      const earlier = foreign.filter(({ names, addresses }) => names.has(member.name) || addresses.has(member.address));
      for (const removal of earlier) removals.add(removal);
      if (earlier.length > 0) joins.set(member.name, member);
      else free.push(member);
    }
    enqueueAny(handler, "member-join", free);
    if (joins.size === 0) return;
    const timer = setTimeout(() => {
      this.#onOverdue();
      this.#release(wait);
    }, MAX_WAIT_MS).unref();
    const wait: Wait = { handler, joins, updates: new Map(), removals, timer };
    this.#waits.add(wait);
  }

  #offerUpdates(handler: EventHandler, members: readonly Member[]): void {
    const waits = [...this.#waits].filter((wait) => wait.handler === handler);
    const free: Member[] = [];
    for (const member of members) {
      const wait = waits.find(({ joins }) => joins.has(member.name));
      if (wait) wait.updates.set(member.name, member);
      else free.push(member);
    }
    enqueueAny(handler, "member-update", free);
  }

  #release(wait: Wait): void {
    clearTimeout(wait.timer);
    this.#waits.delete(wait);
    enqueueAny(wait.handler, "member-join", [...wait.joins.values()]);
    enqueueAny(wait.handler, "member-update", [...wait.updates.values()]);
  }
}

function isDepartureBatch(event: AgentEvent): event is MemberBatch & { kind: "member-leave" | "member-failed" } {
  return event.kind === "member-leave" || event.kind === "member-failed";
}

function enqueueAny(handler: EventHandler, kind: MemberBatch["kind"], members: readonly Member[]): void {
  if (members.length > 0) handler.enqueue({ kind, members });
}
