/**
 * Detects conditions that an operator should know of, such as blocked UDP or a clock that is off, from the protocol machine's
 * events. Logs a warning with the remedy for each.
 */
import { type Endpoint, formatEndpoint, type SwimEvent } from "@hearsay/core";
import { refusalTexts, ticketWarning } from "@hearsay/features/identity/node/admission-texts";
import { firstSyncLimitMs } from "@hearsay/mesh/first-sync";
import type { ExtendedEvent } from "@hearsay/mesh/types";
import type { Logger } from "./api.ts";
import { ConditionLog } from "./condition-log.ts";
import { DropLog, type DropReport } from "./drop-log.ts";
import { addressConflict, addressConflictText } from "./event-log.ts";

/** Within this time after its start, suspicions of this node may concern an earlier process with its name: ms. */
const NEW_MS = 60_000;
/** A pause of this process explains a suspicion if it ended at most this long before: ms. */
const PAUSE_EXPLAINS_MS = 60_000;

/** The warning about the end of the ticket is repeated at this interval: ms. */
const TICKET_REPEAT_MS = 3_600_000;

export interface ConditionsOptions {
  /** The advertised address of this node. */
  readonly address: Endpoint;
  /** Time within which members expect an ack: ms. A shorter pause of this process causes no suspicion. */
  readonly probeTimeoutMs: number;
  readonly logger: Logger | undefined;
  /** Whether this node has an encryption key. */
  isEncrypted(): boolean;
  members(): readonly { readonly name: string; readonly endpoint: Endpoint }[];
  /** The machine's clock: monotonic ms. */
  now(): number;
  /** Whether the host no longer has the advertised address and the node will replace it. */
  isAddressOutdated(): boolean;
  /** Time until the end of the admission ticket: ms. Default: no ticket. */
  ticketLeftMs?(): number;
  /** Emits the event `dropped`. */
  emit(report: DropReport): void;
}

export class Conditions {
  readonly #options: ConditionsOptions;
  readonly #log: ConditionLog;
  readonly #drops: DropLog;
  readonly #startedAt: number;
  /** The member whose last probe was answered over TCP only, while no other member could send an indirect ping. */
  #tcpOnlyMember: string | undefined;
  /** The longest recent pause of this process. */
  #pause: { readonly endedAt: number; readonly ms: number } | undefined;
  /** When the ticket is checked next: monotonic ms. */
  #ticketCheckAt = 0;

  constructor(options: ConditionsOptions) {
    this.#options = options;
    this.#log = new ConditionLog(options.logger, () => options.now());
    this.#drops = new DropLog(options);
    this.#startedAt = options.now();
  }

  /**
   * Called after the protocol machine was drained.
   * @param drops number of dropped messages of the layers that emit no event for each
   */
  onDrained(drops: () => Readonly<Record<string, number>>): void {
    const now = this.#options.now();
    this.#drops.compare(drops, now);
    if (now >= this.#ticketCheckAt) this.#checkTicket(now);
  }

  #checkTicket(now: number): void {
    const leftMs = this.#options.ticketLeftMs?.() ?? Number.POSITIVE_INFINITY;
    // Also just after the end.
    this.#ticketCheckAt = now + Math.min(TICKET_REPEAT_MS, leftMs < 0 ? TICKET_REPEAT_MS : leftMs + 1);
    const warning = ticketWarning(leftMs);
    if (warning) this.#log.warn("ticket", leftMs < 0 ? "expired" : "", { leftMs }, warning);
  }

  onEvent(event: ExtendedEvent | SwimEvent): void {
    switch (event.type) {
      case "ping-complete":
        if (event.member.name === this.#tcpOnlyMember) this.#tcpOnlyMember = undefined;
        break;
      case "stream-only":
        this.#onStreamOnly(event.member.name, event.member.endpoint, event.relays);
        break;
      case "accused":
        this.#onAccused(event.from, event.dead, event.at);
        break;
      case "clock-ahead": {
        const { writer, aheadMs } = event;
        this.#log.warn(
          "clock-ahead",
          writer,
          { member: writer, aheadMs },
          `shared keys written by ${writer} are refused here: its clock is ${duration(aheadMs)} ahead of this node's; set both clocks (NTP)`,
        );
        break;
      }
      case "clock-refused": {
        const { name, endpoint, aheadMs } = event;
        this.#log.warn(
          "clock-refused",
          name,
          { member: name, aheadMs },
          `${name} refuses the shared keys that this node writes: this node's clock is ${duration(aheadMs)} ahead of its clock; set both clocks (NTP)`,
        );
        this.#drops.add("state: clock-refused", formatEndpoint(endpoint), this.#options.now());
        break;
      }
      case "clock-slow": {
        const { name, behindMs } = event;
        this.#log.warn(
          "clock-behind",
          name,
          { member: name, behindMs },
          `shared keys that this node writes with a ttl expire before ${name} sees them: this node's clock is ${duration(behindMs)} behind its clock; set both clocks (NTP)`,
        );
        break;
      }
      case "first-sync":
        if (event.isComplete) break;
        this.#log.warn(
          "not-synced",
          "",
          {},
          `stopped waiting for the data of the pool: no ready member has sent all shared keys and counters within ${duration(firstSyncLimitMs)}; check UDP and TCP to the other members before you restart one of them`,
        );
        break;
      case "evidence": {
        const { name, evidence } = event;
        if (evidence.type === "stalled") this.#onPause(evidence.lateMs, evidence.at);
        else if (evidence.type === "ping-unanswered" && evidence.sendError !== undefined) {
          this.#log.warn(
            "send-failed",
            name,
            { member: name, error: evidence.sendError },
            `no packet can be sent to ${name}: ${evidence.sendError}; check this machine's routes and firewall`,
          );
        }
        break;
      }
      case "member-join": {
        const { name } = event.member;
        if (!("damping" in event) || event.damping !== "begun") break;
        this.#log.warn(
          "damped",
          name,
          { member: name },
          `${name} keeps failing and returning: its events are not reported until it is stable; check its network and its log`,
        );
        break;
      }
      case "conflict": {
        const { name } = event.held;
        const held = formatEndpoint(event.held.endpoint);
        const claimed = formatEndpoint({ address: event.address, port: event.port });
        const whose = event.own ? "this node's name" : "the name";
        this.#log.warn(
          "name-conflict",
          `${name} ${claimed}`,
          { event: "conflict", name, held, claimed },
          `name conflict: ${whose} ${JSON.stringify(name)}, held by ${held}, is claimed by ${claimed} too; give each node a name of its own`,
        );
        break;
      }
      case "refused": {
        const { by, reason } = event;
        this.#log.warn(
          "refused",
          reason,
          { member: by, reason },
          `${JSON.stringify(by)} refuses this node: ${refusalTexts[reason]}`,
        );
        break;
      }
      case "address-clash": {
        const conflict = addressConflict(event.member);
        const { name, held: address } = conflict;
        this.#log.warn("address-conflict", name, { event: "conflict", name, address }, addressConflictText(conflict));
        break;
      }
      case "merge-refused": {
        const { peer, reason } = event;
        const at = formatEndpoint(peer);
        // The key has no port, because a peer that connects has another port each time.
        this.#log.warn(
          "merge-refused",
          `${peer.address} ${reason}`,
          { event: "merge-refused", peer: at },
          `state exchange with ${at} refused: ${reason}`,
        );
        break;
      }
      case "dropped":
        this.#drops.add(event.reason, event.peer, this.#options.now());
        break;
      default:
    }
  }

  #onStreamOnly(name: string, endpoint: Endpoint, relays: number): void {
    // With an outdated address this node receives no acks, because they are sent to the advertised address. Replies on a stream
    // still arrive.
    if (this.#options.isAddressOutdated()) return;
    // Without a third member, a single lost packet has the same effect: only two probes in a row count.
    if (relays === 0 && this.#tcpOnlyMember !== name) {
      this.#tcpOnlyMember = name;
      return;
    }
    const at = formatEndpoint(endpoint);
    this.#log.warn(
      "udp-blocked",
      name,
      { member: name, address: at },
      `${name} (${at}) answers over TCP but not over UDP: open UDP port ${endpoint.port} in both directions`,
    );
  }

  #onPause(ms: number, at: number): void {
    if (this.#recentPause(at) > ms) return;
    this.#pause = { endedAt: at, ms };
  }

  #recentPause(now: number): number {
    return this.#pause !== undefined && now - this.#pause.endedAt <= PAUSE_EXPLAINS_MS ? this.#pause.ms : 0;
  }

  #onAccused(from: string, dead: boolean, at: number): void {
    const { address, probeTimeoutMs } = this.#options;
    const pausedMs = this.#recentPause(at);
    const isPause = pausedMs >= probeTimeoutMs;
    // The suspicion may concern an earlier process with this name.
    if (!isPause && (from === "" || at - this.#startedAt < NEW_MS)) return;
    const cause = isPause
      ? `this process was paused for ${duration(pausedMs)} (a busy event loop, swapping, or a suspended machine)`
      : `its pings had no answer in time; check the load of this machine, and UDP port ${address.port} between the two`;
    this.#log.warn(
      "accused",
      "",
      { ...(from === "" ? {} : { member: from }), dead, ...(isPause ? { pausedMs } : {}) },
      `${from || "another member"} ${dead ? "declared this node failed" : "suspected this node to have failed"}: ${cause}. This node has refuted it`,
    );
  }
}

function duration(ms: number): string {
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 60_000)} min`;
}
