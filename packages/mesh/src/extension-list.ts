/** The extensions of one scope. The methods that run on every input visit only the extensions that have them. */
import type { Endpoint } from "@hearsay/core";
import type { CapablePeers } from "./capable-peers.ts";
import type { Extension, ExtensionClass, HeldData, Packet } from "./extension.ts";

export class ExtensionList {
  readonly all: Extension[] = [];
  readonly #listeners: Extension[] = [];
  readonly #timers: Extension[] = [];
  readonly #reviewers: Extension[] = [];
  readonly #senders: Extension[] = [];

  add<T extends Extension>(extension: T): T {
    this.all.push(extension);
    if (extension.onInput) this.#listeners.push(extension);
    if (extension.nextDeadline) this.#timers.push(extension);
    if (extension.review) this.#reviewers.push(extension);
    if (extension.pollPacket) this.#senders.push(extension);
    return extension;
  }

  get data(): readonly HeldData[] {
    return this.all.flatMap(({ data }) => data ?? []);
  }

  /** The live peers that hold all kinds of these data. */
  holders(peers: CapablePeers): readonly string[] {
    const [first, ...others] = this.all.flatMap(({ letter }) => letter ?? []);
    const names = first ? peers.living(first) : [];
    // Members with equal capabilities are usually in one list.
    if (others.every((letter) => peers.living(letter) === names)) return names;
    return names.filter((name) => others.every((letter) => peers.find(name)!.can.includes(letter)));
  }

  find<T>(type: ExtensionClass<T>): T | undefined {
    for (const extension of this.all) if (extension instanceof type) return extension;
    return undefined;
  }

  /** The extension for a message with this first byte. */
  receiver(by: "types" | "streamTypes", type: number | undefined): Extension | undefined {
    for (const extension of this.all) if (extension[by]?.includes(type!)) return extension;
    return undefined;
  }

  onInput(now: number, source?: Endpoint, isPacket = false): void {
    for (const extension of this.#listeners) extension.onInput!(now, source, isPacket);
  }

  handleTimeout(now: number): void {
    for (const extension of this.all) extension.handleTimeout?.(now);
  }

  nextDeadline(): number {
    let at = Number.POSITIVE_INFINITY;
    for (const extension of this.#timers) at = Math.min(at, extension.nextDeadline!());
    return at;
  }

  latestDeadline(slackMs: number): number {
    let at = Number.POSITIVE_INFINITY;
    for (const one of this.#timers) at = Math.min(at, one.latestDeadline?.(slackMs) ?? one.nextDeadline!());
    return at;
  }

  review(now: number): void {
    for (const extension of this.#reviewers) extension.review!(now);
  }

  /**
   * Empties the queues of packets.
   * @param direct the packets of `Scope.send`. They follow those of the first extension; seeded histories depend on this order
   */
  flush(direct: Packet[], send: (packet: Packet) => void): void {
    for (const extension of this.#senders) {
      for (let packet = extension.pollPacket!(); packet; packet = extension.pollPacket!()) send(packet);
      if (direct.length > 0) direct.splice(0).forEach(send);
    }
    if (direct.length > 0) direct.splice(0).forEach(send);
  }

  /** In the order of the message types. */
  drops(): Record<string, number> {
    const drops: Record<string, number> = {};
    for (const extension of this.all.toSorted((a, b) => (a.types?.[0] ?? 0) - (b.types?.[0] ?? 0))) {
      for (const [reason, count] of Object.entries(extension.drops?.() ?? {}))
        if (count > 0) drops[`${extension.label}: ${reason}`] = count;
    }
    return drops;
  }
}
