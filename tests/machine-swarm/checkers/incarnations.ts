/**
 * Checks that incarnations never fall: neither those that a process claims for itself, in its member list and on the
 * wire, nor those that other nodes hold while they remember the member. Only a member itself may raise its incarnation.
 */
import { type MemberView, MessageType, type PacketMessage } from "@hearsay/core";
import type { Checker, CheckerContext, Step, Watched } from "./checker.ts";

export class Incarnations implements Checker {
  readonly name = "incarnations";
  readonly kind = "safety";
  /** Highest incarnation that the processes of each name have ever had. */
  readonly #highest = new Map<string, number>();
  /** Last incarnation that each process was seen to claim. */
  readonly #claimed = new Map<Watched, number>();
  readonly #processes = new Map<string, Watched>();

  onProcess(node: Watched, context: CheckerContext): void {
    // Read the final incarnation of the previous process.
    const earlier = this.#processes.get(node.name);
    if (earlier) this.#own(earlier, context);
    this.#processes.set(node.name, node);
  }

  onStep({ by, about, before, after, exemption }: Step, context: CheckerContext): void {
    if (before && exemption === undefined && after.incarnation < before.incarnation) {
      const steps = `${before.state}(${before.incarnation}) -> ${after.state}(${after.incarnation})`;
      context.report(this, by.name, `${about} fell from ${steps}`, about);
    }
    const subject = this.#processes.get(about);
    if (subject) this.#own(subject, context);
    const highest = this.#highest.get(about) ?? 0;
    if (after.incarnation > highest) {
      const message = `holds incarnation ${after.incarnation} of ${about}, who never went beyond ${highest}`;
      context.report(this, by.name, message, about);
    }
  }

  onPacket(
    from: Watched,
    _to: unknown,
    messages: readonly PacketMessage[],
    _bytes: number,
    context: CheckerContext,
  ): void {
    for (const message of messages) {
      if (message.type !== MessageType.alive || message.node !== from.name) continue;
      this.#claims(from, message.incarnation, "sends alive", context);
    }
  }

  onLook(node: Watched, _members: readonly MemberView[], context: CheckerContext): void {
    this.#own(node, context);
  }

  #own(node: Watched, context: CheckerContext): void {
    const { incarnation } = node.swim.local();
    this.#claims(node, incarnation, "holds", context);
    if (incarnation > (this.#highest.get(node.name) ?? 0)) this.#highest.set(node.name, incarnation);
  }

  #claims(node: Watched, incarnation: number, how: string, context: CheckerContext): void {
    const last = this.#claimed.get(node) ?? 0;
    if (incarnation < last) {
      context.report(this, node.name, `${how} incarnation ${incarnation} of itself after ${last}`, node.name);
    }
    this.#claimed.set(node, Math.max(last, incarnation));
  }
}
