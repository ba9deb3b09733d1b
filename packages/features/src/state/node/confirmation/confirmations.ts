/**
 * The confirmation of writes by other members, for `wait`, for hand-overs, and for a state file that another process has taken.
 * The main thread answers the questions, so with `isolate` a confirmed write is in the program's mirror, too.
 */

import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { ApiHost } from "@hearsay/node/port/feature";
import { MemberSelector } from "@hearsay/node/selection/member-selector";
import { Alarm } from "@hearsay/node/time/alarm";
import type { NodeRequests } from "../../../requests/node/node-requests.ts";
import { Inquiry } from "./inquiry.ts";
import type { ConfirmationPort } from "./port.ts";
import { confirmHandler, isQuestion, type Purpose, type WriteId } from "./question.ts";

/**
 * Interval at which a wait checks the member list and its limits: ms. A confirmation ends the wait at once, so this only bounds the delay
 * after a departure, an abort or a timeout.
 */
const POLL_MS = 20;

export const replicates = (member: Member | undefined): boolean =>
  member?.capabilities.includes(Capability.state) === true;

/** One caller's wait for the confirmations of some writes. */
export interface Confirmation {
  /** Whether the member has confirmed all writes. The first call begins to ask the member, if it replicates the data. */
  isConfirmedBy(member: string): boolean;
  /** Resolves when the condition holds, or the node has stopped. The questions end with the last such wait. The condition may throw. */
  until(isOver: () => boolean): Promise<void>;
}

export class Confirmations {
  readonly #host: ApiHost;
  readonly #requests: NodeRequests;
  readonly #portOf: (scope: Scope) => ConfirmationPort | undefined;
  #selector: MemberSelector<Member> | undefined;
  /** By process and purpose. */
  readonly #inquiries = new Map<string, Inquiry>();
  /** Each function checks the condition of one wait. */
  readonly #reviews = new Set<() => void>();
  readonly #poll: Alarm;
  /** The result of `ofHandOver`, until it lists the writes. */
  #nextHandOver: Promise<Confirmation | undefined> | undefined;
  #hasEnded = false;

  constructor(host: ApiHost, requests: NodeRequests, portOf: (scope: Scope) => ConfirmationPort | undefined) {
    this.#host = host;
    this.#requests = requests;
    this.#portOf = portOf;
    this.#poll = new Alarm(host.node.scheduler.time);
    requests.uncounted.add(confirmHandler);
    requests.handlers.set(confirmHandler, (question, context) => {
      if (!isQuestion(question)) throw new NodeError("BAD_VALUE", "the question of a confirmation is malformed");
      const { to, purpose, ids } = question;
      if (to !== host.settings.name) return requests.request(to, confirmHandler, question, { signal: context.signal });
      // A node without that scope confirms nothing.
      return portOf(purpose.is === "log" ? purpose.scope : "zone")?.confirm(context.from, ids, purpose);
    });
  }

  /** The result of `node.alive()`. */
  alive(): Member[] {
    this.#selector ??= new MemberSelector(this.#host.settings.name, this.#host.node);
    return this.#selector.alive({}, false);
  }

  /**
   * The confirmation of the writes that the next owners of keys need. Undefined if there are none. The jobs and rings that release their
   * keys at the same time share it.
   */
  ofHandOver(): Promise<Confirmation | undefined> {
    this.#nextHandOver ??= Promise.resolve().then(async () => {
      this.#nextHandOver = undefined;
      const ids = (await this.#portOf("zone")?.idsForHandOver()) ?? [];
      return ids.length > 0 ? this.begin(ids, { is: "hand-over" }) : undefined;
    });
    return this.#nextHandOver;
  }

  /** Members are asked only while a call of `until` waits. */
  begin(ids: readonly WriteId[], purpose: Purpose): Confirmation {
    /** The number of unconfirmed writes, by asked member. */
    const open = new Map<string, number>();
    const reviews = new Set<() => void>();
    const isWanted = () => reviews.size > 0;
    const ask = (member: Member) => {
      const { name } = member;
      const onConfirmed = () => {
        const left = open.get(name)! - 1;
        open.set(name, left);
        if (left === 0) for (const review of reviews) review();
      };
      open.set(name, ids.length);
      this.#inquiryOf(member, purpose).add(ids.map((id) => ({ id, isWanted, onConfirmed })));
    };
    return {
      isConfirmedBy: (name) => {
        const unasked = !open.has(name) && isWanted() ? this.#host.node.member(name) : undefined;
        if (unasked && replicates(unasked)) ask(unasked);
        return open.get(name) === 0;
      },
      until: (condition) =>
        new Promise((resolve, reject) => {
          const review = () => {
            try {
              if (!(condition() || this.#hasEnded)) return;
              resolve();
            } catch (error) {
              reject(error);
            }
            reviews.delete(review);
            this.#reviews.delete(review);
          };
          reviews.add(review);
          this.#reviews.add(review);
          review();
          this.#pollLater();
        }),
    };
  }

  /** To be called when the node has stopped. */
  end(): void {
    this.#hasEnded = true;
    for (const review of this.#reviews) review();
    for (const inquiry of this.#inquiries.values()) inquiry.end();
    this.#poll.clear();
  }

  #pollLater(): void {
    if (this.#poll.isSet || this.#reviews.size === 0) return;
    this.#poll.set(POLL_MS, () => {
      for (const review of this.#reviews) review();
      this.#pollLater();
    });
  }

  #inquiryOf({ name: to, processId }: Member, purpose: Purpose): Inquiry {
    const name = JSON.stringify([to, processId, purpose]);
    // Each hand-over lists all recent writes, and a leave has one for each job and ring.
    const repeatsWrites = purpose.is === "hand-over";
    const inquiry =
      this.#inquiries.get(name) ??
      new Inquiry({
        time: this.#host.node.scheduler.time,
        repeatsWrites,
        ask: (ids, timeoutMs, relay) =>
          this.#requests.request(relay ?? to, confirmHandler, { to, purpose, ids }, { timeoutMs }),
        relayFor: (attempt) => {
          const others = this.alive().filter((member) => member.name !== to && replicates(member));
          return others[attempt % others.length]?.name;
        },
        onIdle: () => {
          if (!repeatsWrites || !this.#host.stop.hasBegun) this.#inquiries.delete(name);
        },
      });
    this.#inquiries.set(name, inquiry);
    return inquiry;
  }
}
