/**
 * Members of several zones with one protocol of `levels/links.ts`, whose messages arrive at once. The members `bridge.eu` and
 * `bridge.us` reach each other, all others only their zone. For tests only.
 */
import { CapablePeers } from "@hearsay/mesh/capable-peers";
import type { LinkProtocol, Links } from "../links.ts";

export const zoneIn = (name: string): string => name.slice(name.lastIndexOf(".") + 1);
const isBridge = (name: string) => name.startsWith("bridge.");

export class LinkedMember<T extends LinkProtocol> {
  readonly name: string;
  readonly peers = new CapablePeers();
  readonly links: Links;
  readonly protocol: T;
  isStaying = true;
  version = 0;
  readonly #zones: LinkedZones<T>;

  constructor(name: string, zones: LinkedZones<T>, protocolOf: (member: LinkedMember<T>) => T) {
    this.name = name;
    this.#zones = zones;
    const self = this;
    this.links = {
      ...{ peers: this.peers, maxBytes: 1200, isBridge: isBridge(name) },
      zone: {
        outside: 0,
        get version() {
          return self.version;
        },
        has: (other: string) => zoneIn(other) === zoneIn(name),
      },
      isInUpper: (other: string) => isBridge(name) && isBridge(other),
      isStaying: (other: string) => zones.members.get(other)!.isStaying,
      send: (to: string, message: Uint8Array) => {
        if (message.length > 1200) throw new Error(`a message of ${message.length} bytes fits no packet`);
        const copy = message.slice();
        zones.deliver(name, to, copy, "", (receiver, sender) => {
          receiver.protocol.onMessage(sender, copy, zones.now);
          // The bytes are only borrowed.
          copy.fill(0xee);
        });
      },
      request: (by: T, id: number, to: string, message: Uint8Array, timeoutMs: number) => {
        zones.deliver(name, to, message, ` within ${timeoutMs}`, (receiver, sender) => {
          const reply = receiver.protocol.onRequest!(sender, message, zones.now);
          zones.waiting.push(() => by.onReply!(id, reply, zones.now));
        });
        return true;
      },
    } as unknown as Links;
    this.protocol = protocolOf(this);
  }

  /** Adds, changes or removes a peer. @param can undefined: the peer is removed */
  know(name: string, can: string | undefined, alive = true): void {
    this.version++;
    if (can === undefined) this.peers.delete(name);
    else this.peers.set({ name, endpoint: { address: name, port: 0 }, can, alive });
    this.protocol.onPeer(name, this.#zones.now);
  }
}

export class LinkedZones<T extends LinkProtocol> {
  now = 0;
  readonly members = new Map<string, LinkedMember<T>>();
  /** Messages as "sender receiver type", with the time limit of requests. */
  sent: string[] = [];
  isCut = (_from: string, _to: string): boolean => false;
  waiting: (() => void)[] = [];

  add(name: string, protocolOf: (member: LinkedMember<T>) => T): LinkedMember<T> {
    const member = new LinkedMember(name, this, protocolOf);
    this.members.set(name, member);
    return member;
  }

  /** Adds members that know each other. */
  addAll(names: readonly string[], can: string, protocolOf: (member: LinkedMember<T>) => T): LinkedMember<T>[] {
    const all = names.map((name) => this.add(name, protocolOf));
    for (const one of all)
      for (const { name } of all)
        if (name !== one.name && (zoneIn(name) === zoneIn(one.name) || (isBridge(name) && isBridge(one.name))))
          one.know(name, can);
    return all;
  }

  deliver(
    from: string,
    to: string,
    message: Uint8Array,
    note: string,
    handle: (receiver: LinkedMember<T>, sender: NonNullable<ReturnType<CapablePeers["find"]>>) => void,
  ): void {
    this.sent.push(`${from} ${to} ${message[0]!.toString(16)}${note}`);
    this.waiting.push(() => {
      const receiver = this.members.get(to);
      const sender = receiver?.peers.find(from);
      if (receiver && sender && !this.isCut(from, to)) handle(receiver, sender);
    });
  }

  /** Runs all deadlines of the next `ms`. */
  run(ms: number): void {
    const all = Array.from(this.members.values(), ({ protocol }) => protocol);
    for (const end = this.now + ms; this.now < end; ) {
      for (const protocol of all) if (protocol.nextDeadline() <= this.now) protocol.handleTimeout(this.now);
      while (this.waiting.length > 0) for (const deliver of this.waiting.splice(0)) deliver();
      const next = Math.min(...all.map((protocol) => protocol.nextDeadline()));
      this.now = Math.min(end, Math.max(this.now + 10, next));
    }
  }
}
