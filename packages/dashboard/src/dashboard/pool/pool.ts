/** The members of the pool as the agent sees them, kept up to date by its events. */
import { type Member, type MemberChange, payloadText, type Query, type UserEvent } from "../api/types.ts";
import { LOOKS, type Look, lookOf } from "./look.ts";

/** One event in the list of the latest ones. */
export interface PoolEvent {
  /** Counts up from 1. */
  readonly number: number;
  /** Type of the API, such as `member-failed`, or `notice` for a message of this page. */
  readonly type: string;
  readonly time: Date;
  /** A member's name, or the name of a user event or query. */
  readonly subject: string;
  /** The payload of a user event, the member that reported a suspicion or sent a query, what an update changed, or the text of a notice. */
  readonly detail: string;
}

/** A change that the map draws as it happens. */
export interface Change {
  readonly type: string;
  readonly name: string;
  /** The member that reported a suspicion. */
  readonly from: string | undefined;
}

const MAX_EVENTS = 1000;

/** `new tags and a new address`. Empty if neither is known to have changed. */
function changeOf(before: Member | undefined, now: Member): string {
  if (before === undefined) return "";
  const tagsOf = ({ tags }: Member) => JSON.stringify(Object.entries(tags).sort());
  const hasMoved = before.address !== now.address || before.port !== now.port;
  return [tagsOf(before) !== tagsOf(now) && "new tags", hasMoved && "a new address"].filter(Boolean).join(" and ");
}

export class Pool {
  /** Name of the agent that serves the page. */
  self = "";
  /** Newest first. */
  events: readonly PoolEvent[] = [];
  /** Changes when members are added or removed, or have other tags. The map then needs new places. */
  shape = 0;
  onChange: (change: Change | undefined) => void = () => {};
  #nextEvent = 1;
  #members: Member[] = [];
  /** Positions in the list, by name. */
  #places = new Map<string, number>();
  /** Each member as its latest event had it. */
  readonly #told = new Map<string, Member>();
  /** Undefined after a change. */
  #counts: Readonly<Record<Look, number>> | undefined;

  /** In name order. */
  get members(): readonly Member[] {
    return this.#members;
  }

  member(name: string): Member | undefined {
    return this.#members[this.placeOf(name)];
  }

  /** Position in `members`; -1 for an unknown name. */
  placeOf(name: string): number {
    return this.#places.get(name) ?? -1;
  }

  /** Number of members by status. */
  count(): Readonly<Record<Look, number>> {
    if (this.#counts !== undefined) return this.#counts;
    const counts = Object.fromEntries(LOOKS.map((look) => [look, 0])) as Record<Look, number>;
    for (const member of this.#members) counts[lookOf(member)]++;
    this.#counts = counts;
    return counts;
  }

  /** The number that "1 of 28" refers to everywhere: members that have not left and are not gone. */
  get size(): number {
    return this.#members.length - this.count().left - this.count().gone;
  }

  replace(members: readonly Member[]): void {
    this.#order([...members]);
    this.onChange(undefined);
  }

  /** @param isPast the member list is newer than this event, which is then only listed */
  memberEvent(type: string, { time, member, from }: MemberChange, isPast: boolean): void {
    const { name } = member;
    const told = this.#told.get(name);
    const change =
      type === "member-update" ? changeOf(told ?? (isPast ? member : this.member(name)), member) : undefined;
    // An update of a hidden tag changes nothing that the page shows. The list cannot prove that: it may have the update already.
    if (change !== "" || told === undefined) this.#list(type, new Date(time), name, change ?? from ?? "");
    if (type === "member-reap") this.#told.delete(name);
    else this.#told.set(name, member);
    if (!isPast) this.#apply(type, member);
    this.onChange(isPast ? undefined : { type, name, from });
  }

  userEvent({ time, name, ...payload }: UserEvent): void {
    this.#list("user-event", new Date(time), name, payloadText(payload));
    this.onChange(undefined);
  }

  query({ time, name, from }: Query): void {
    this.#list("query", new Date(time), name, from);
    this.onChange(undefined);
  }

  /** Lists a gap in the events. */
  notice(time: Date, text: string): void {
    this.#told.clear();
    this.#list("notice", time, "", text);
    this.onChange(undefined);
  }

  #apply(type: string, member: Member): void {
    this.#counts = undefined;
    const place = this.placeOf(member.name);
    if (type === "member-reap") this.#order(this.#members.filter(({ name }) => name !== member.name));
    else if (place < 0) this.#order([...this.#members, member]);
    else {
      this.#members[place] = member;
      if (type === "member-update") this.shape++;
    }
  }

  #order(members: Member[]): void {
    this.#members = members.sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#counts = undefined;
    this.#places = new Map(members.map(({ name }, place) => [name, place]));
    this.shape++;
  }

  #list(type: string, time: Date, subject: string, detail: string): void {
    const event = { number: this.#nextEvent++, type, time, subject, detail };
    this.events = [event, ...this.events.slice(0, MAX_EVENTS - 1)];
  }
}
