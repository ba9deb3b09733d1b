/** The waits of a program's write for other members: for the process that has taken the state file, and with `wait` for all members. */

import { hasBegunStop, isShell, isStarting } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import { badOption, NodeError, show, throwIfAborted } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import { describeJoin, isJoining } from "@hearsay/node/engine/join-state";
import { MemberIndex } from "@hearsay/node/members/member-index";
import { sendIfExiting } from "@hearsay/node/port/exit";
import type { ApiHost } from "@hearsay/node/port/feature";
import { isServing } from "@hearsay/node/selection/member-selector";
import { within } from "@hearsay/node/time/pause";
import { HOLDER_SILENCE_MS } from "../store/file-holder.ts";
import { type Confirmations, replicates } from "./confirmations.ts";
import type { ConfirmationPort, Subject } from "./port.ts";

/** Most members, this node included, among which `wait` works. A writer keeps a connection to each. That is half of a node's 512 connections. */
const MAX_MEMBERS = 256;
/** Most members that an error names. More would not fit a line of a log. */
const MAX_NAMED = 10;
/**
 * Interval at which a write checks whether the state file has another holder: ms. Each check reads the disk, and a write makes ten within
 * `HOLDER_SILENCE_MS`.
 */
const HOLDER_CHECK_MS = 500;

export interface Wait {
  /** Undefined: the call does not wait for the members. */
  readonly waitMs: number | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The members whose silence may be a partition. */
function isSilent({ state, status, replaced, reservedTags }: Member): boolean {
  return !isShell(reservedTags) && (status === "failed" ? !replaced : state === "suspect");
}

/** `alive()` omits a member at the start and the end of its life, when it may serve clients all the same. */
function isStartingOrStopping(member: Member): boolean {
  return isServing(member) && (isStarting(member.reservedTags) || hasBegunStop(member.reservedTags));
}

export class WriteWaits {
  readonly #host: ApiHost;
  readonly #confirmations: Confirmations;
  readonly #portOf: (scope: Scope) => ConfirmationPort | undefined;
  #silent: MemberIndex<Member, true> | undefined;
  #startingOrStopping: MemberIndex<Member, Member> | undefined;

  constructor(host: ApiHost, confirmations: Confirmations, portOf: (scope: Scope) => ConfirmationPort | undefined) {
    this.#host = host;
    this.#confirmations = confirmations;
    this.#portOf = portOf;
  }

  /**
   * Carries out a write, and resolves to its result after the waits.
   * @throws NodeError the errors of `write`; BAD_OPTION before the write; STATE_FILE, TIMED_OUT, ABORTED, LEFT, CLOSED after it
   */
  async run<T>(scope: Scope, subject: Subject, { waitMs, signal }: Wait, write: () => Promise<T>): Promise<T> {
    if (waitMs === undefined) return this.#logged(scope, subject, write(), signal);
    this.#requireWaitable(scope);
    const endsAt = this.#now + waitMs;
    const result = await within(
      this.#host.node.scheduler.time,
      waitMs,
      this.#logged(scope, subject, write(), signal),
      () => {
        throw unconfirmedError(waitMs, "the state file has not logged it");
      },
    );
    await this.#awaitMembers(subject, waitMs, endsAt, signal);
    return result;
  }

  async #logged<T>(scope: Scope, subject: Subject, written: Promise<T>, signal?: AbortSignal): Promise<T> {
    sendIfExiting(this.#host.settings.name);
    const result = await written;
    if (subject.is !== "own" && this.#portOf(scope)!.isFileTaken) await this.#awaitHolder(scope, subject, signal);
    return result;
  }

  #requireWaitable(scope: Scope): void {
    if (scope !== "zone") throw badOption("wait", `works only in the scope "zone", received the scope ${show(scope)}`);
    const count = this.#confirmations.alive().filter(replicates).length + 1;
    if (count > MAX_MEMBERS)
      throw badOption("wait", `works among at most ${MAX_MEMBERS} members, but ${count} replicate the data`);
  }

  async #awaitMembers(subject: Subject, waitMs: number, endsAt: number, signal?: AbortSignal): Promise<void> {
    const port = this.#portOf("zone")!;
    const ids = await port.idsOf(subject);
    const readyStarters = this.#othersStartingOrStopping().size > 0 ? await port.readyStarters() : [];
    const confirmation = this.#confirmations.begin(ids, { is: "read" });
    await confirmation.until(() => {
      const unconfirmed = this.#replicas(readyStarters).filter(({ name }) => !confirmation.isConfirmedBy(name));
      const cutOff = unconfirmed.length === 0 || this.#now >= endsAt ? this.#describeCutOff() : undefined;
      if (unconfirmed.length === 0 && cutOff === undefined) return true;
      this.#requireRunning(signal);
      if (this.#now < endsAt) return false;
      const names = unconfirmed.map(({ name }) => show(name));
      const causes = [names.length > 0 && `${listOf(names)} did not confirm it`, cutOff];
      throw unconfirmedError(waitMs, causes.filter(Boolean).join(", and "));
    });
  }

  /** Follows the rule of the health reasons `isolated` and `minority`, but counts suspects, too. Undefined: this node is not cut off. */
  #describeCutOff(): string | undefined {
    const { node } = this.#host;
    if (isJoining(node.joinState)) return `this node has not joined its pool (${describeJoin(node.joinState)})`;
    this.#silent ??= new MemberIndex(node, (member) => isSilent(member) || undefined, ["alive", "failed"]);
    this.#silent.update();
    const silent = this.#silent.values;
    if (silent.size === 0) return undefined;
    const count = silent.size - node.healthNumbers().measures.settled;
    const reached = this.#confirmations.alive().length;
    if (count <= 0 || (reached > 0 && count <= reached + 1)) return undefined;
    return `this node is cut off from ${listOf(Array.from(silent.keys(), show).sort())}`;
  }

  async #awaitHolder(scope: Scope, subject: Subject, signal?: AbortSignal): Promise<void> {
    const port = this.#portOf(scope)!;
    const ids = await port.idsOf(subject);
    const kind = subject.is === "counts" ? "counters" : "keys";
    const endsAt = this.#now + HOLDER_SILENCE_MS;
    // The holder can end meanwhile, or lose the file to a third process.
    for (let holder = await port.log(kind, true); holder; holder = await port.log(kind, this.#now < endsAt)) {
      const { member, lock } = holder;
      const confirmation = this.#confirmations.begin(ids, { is: "log", scope, lock });
      const checkAt = Math.min(this.#now + HOLDER_CHECK_MS, endsAt);
      await confirmation.until(() => confirmation.isConfirmedBy(member) || this.#now >= checkAt);
      if (confirmation.isConfirmedBy(member)) return;
      this.#requireRunning(signal);
    }
  }

  #requireRunning(signal: AbortSignal | undefined): void {
    throwIfAborted(signal, "the wait for a confirmation");
    this.#host.node.requireOpen();
  }

  /** The other members that serve clients, and replicate the data. */
  #replicas(readyStarters: readonly string[]): Member[] {
    const serving = this.#confirmations.alive();
    for (const [name, member] of this.#othersStartingOrStopping()) {
      const isReady = !isStarting(member.reservedTags) || readyStarters.includes(name);
      if (isReady && !serving.some((one) => one.name === name)) serving.push(member);
    }
    return serving.filter(replicates);
  }

  #othersStartingOrStopping(): ReadonlyMap<string, Member> {
    const { node, settings } = this.#host;
    this.#startingOrStopping ??= new MemberIndex(node, (member) =>
      member.name !== settings.name && isStartingOrStopping(member) ? member : undefined,
    );
    this.#startingOrStopping.update();
    return this.#startingOrStopping.values;
  }

  get #now(): number {
    return this.#host.node.scheduler.time.now();
  }
}

function unconfirmedError(waitMs: number, cause: string): NodeError {
  const message = `the change has taken effect, but was not confirmed within ${waitMs} ms: ${cause}; do not repeat an addition`;
  return new NodeError("TIMED_OUT", message);
}

function listOf(names: readonly string[]): string {
  const rest = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
  return names.slice(0, MAX_NAMED).join(", ") + rest;
}
