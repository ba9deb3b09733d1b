/**
 * Members of several zones with a scope of `links.ts`, whose messages arrive at once. The members `bridge.eu` and `bridge.us` reach
 * each other, all others only their zone. For tests only.
 */
import { Lateness, lanConfig, Rng } from "@hearsay/core";
import { channelsExtension } from "@hearsay/features/channels/protocol/extension";
import { countersExtension } from "@hearsay/features/counters/protocol/extension";
import { stateExtension } from "@hearsay/features/state/protocol/extension";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { LinkTable } from "@hearsay/mesh/links/link-table";
import type { ExtensionEvent, Stream } from "@hearsay/mesh/model/extension";
import { createCodec } from "@hearsay/wire";
import { Links, type LinksOptions } from "../links.ts";
import type { LevelsEvent, LevelsHost } from "../types.ts";

export const zoneIn = (name: string): string => name.slice(name.lastIndexOf(".") + 1);
const isBridge = (name: string) => name.startsWith("bridge.");
type Level = "lower" | "upper";

export class LinkedMember<T> {
  readonly name: string;
  readonly links: Links;
  readonly protocol: T;
  isStaying = true;
  readonly #zones: LinkedZones<T>;
  readonly #known = new Map<string, { readonly can: string; readonly alive: boolean }>();
  #requests = 0;

  constructor(name: string, zones: LinkedZones<T>, region: string | undefined) {
    this.name = name;
    this.#zones = zones;
    const host = {
      lower: this.#machine("lower"),
      upper: isBridge(name) ? this.#machine("upper") : undefined,
      run: (_: unknown, command: (now: number) => unknown) => command(zones.now),
      onEvent(event: LevelsEvent) {
        if (event.type === "scope-events") zones.onEvents(name, event.events);
      },
    } as unknown as LevelsHost;
    this.links = new Links({
      name,
      host,
      region,
      zone: zoneIn(name),
      rng: new Rng(name.length),
      bridges: () => 1,
      bridge: () => undefined,
      hasOtherZones: () => true,
      refusesData: () => false,
      ...zones.optionsOf(name),
    });
    this.protocol = zones.start(this.links, zones.now);
  }

  /** Adds, changes or removes a peer. @param can undefined: the peer is removed */
  know(name: string, can: string | undefined, alive = true): void {
    if (can === undefined) this.#known.delete(name);
    else this.#known.set(name, { can, alive });
    this.links.onMember("upper", name, this.#zones.now);
  }

  /** A machine whose members are the known ones of the zone, or the members of other zones. */
  #machine(level: Level) {
    const zones = this.#zones;
    const own = this.name;
    const fullName = (name: string) => (level === "lower" ? `${name}.${zoneIn(own)}` : name);
    const from = level === "lower" ? own.slice(0, own.lastIndexOf(".")) : own;
    const member = (name: string) => {
      const known = this.#known.get(fullName(name));
      if (known === undefined || (level === "upper" && zoneIn(name) === zoneIn(own))) return undefined;
      const status = known.alive ? (zones.members.get(fullName(name))?.isStaying ? "alive" : "leaving") : "failed";
      return { name, status, tags: { hs: `11sca${known.can}` } };
    };
    const options = { name: from, addr: Uint8Array.of(10, 0, 0, 1), port: 1, config: lanConfig, rng: new Rng(1) };
    const extensions = [stateExtension(1), channelsExtension(), countersExtension(1)];
    const scope = {
      maxBytes: 1220,
      extensions: new ExtendedSerf({ ...options, codec: createCodec({}) }, extensions).scope.extensions,
      wallAt: (now: number) => zones.wallAt(now),
      lateness: new Lateness(),
      links: new LinkTable(new Lateness()),
      silences: { givenUp: new Set() },
      serf: { swim: { recentRoundTripMs: 0, roundTripMs: () => 0 } },
      run: (now: number, command: (now: number) => unknown) => command(now),
      send: (to: string, message: Uint8Array) => {
        if (message.length > scope.maxBytes) throw new Error(`a message of ${message.length} bytes fits no packet`);
        const copy = message.slice();
        zones.deliver(own, fullName(to), copy, "", ({ links }) => {
          links.onMessage(level, from, copy, zones.now);
          // The bytes are only borrowed.
          copy.fill(0xee);
        });
      },
      answer: (id: number, reply: Uint8Array | undefined) => zones.waiting.push(() => zones.replies[id]!(reply)),
      get: () => ({
        request: (to: string, { payload, timeoutMs }: Stream) => {
          const message = payload(zones.now)!;
          const id = ++this.#requests;
          const number = zones.replies.push((reply) => this.links.onReply(level, id, reply, zones.now)) - 1;
          zones.deliver(own, fullName(to), message, ` within ${timeoutMs}`, ({ links }) => {
            links.onRequest(level, number, from, message, zones.now);
          });
          return id;
        },
      }),
    };
    return { scope, serf: { member, members: () => [] } };
  }
}

export class LinkedZones<T> {
  now = 0;
  readonly members = new Map<string, LinkedMember<T>>();
  /** Messages as "sender receiver type", with the time limit of requests. */
  sent: string[] = [];
  waiting: (() => void)[] = [];
  readonly replies: ((reply: Uint8Array | undefined) => void)[] = [];
  isCut = (_from: string, _to: string): boolean => false;
  wallAt = (now: number): number => now;
  onEvents = (_member: string, _events: readonly ExtensionEvent[]): void => {};
  optionsOf = (_member: string): Partial<LinksOptions> => ({});
  /** Starts the extensions of a member. */
  readonly start: (links: Links, now: number) => T;

  constructor(start: (links: Links, now: number) => T) {
    this.start = start;
  }

  add(name: string, region?: string): LinkedMember<T> {
    const member = new LinkedMember(name, this, region);
    this.members.set(name, member);
    return member;
  }

  /** Adds members that know each other. */
  addAll(names: readonly string[], can: string): LinkedMember<T>[] {
    const all = names.map((name) => this.add(name));
    for (const one of all)
      for (const { name } of all)
        if (name !== one.name && (zoneIn(name) === zoneIn(one.name) || (isBridge(name) && isBridge(one.name))))
          one.know(name, can);
    return all;
  }

  deliver(from: string, to: string, frame: Uint8Array, note: string, handle: (to: LinkedMember<T>) => void): void {
    this.sent.push(`${from} ${to} ${frame[2]!.toString(16)}${note}`);
    this.waiting.push(() => {
      const receiver = this.members.get(to);
      if (receiver && !this.isCut(from, to)) handle(receiver);
    });
  }

  /** Runs all deadlines of the next `ms`. */
  run(ms: number): void {
    const all = Array.from(this.members.values(), ({ links }) => links);
    for (const end = this.now + ms; this.now < end; ) {
      for (const links of all) if (links.nextDeadline() <= this.now) links.handleTimeout(this.now);
      while (this.waiting.length > 0) for (const deliver of this.waiting.splice(0)) deliver();
      const next = Math.min(...all.map((links) => links.nextDeadline()));
      this.now = Math.min(end, Math.max(this.now + 10, next));
    }
  }
}
