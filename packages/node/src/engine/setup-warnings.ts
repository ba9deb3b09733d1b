/** Warns of mistakes in a node's set-up that make no call fail: seeds that are missing or do not let the node in, too few file descriptors, and a public port without a key. */

import { type Endpoint, formatEndpoint } from "@hearsay/core";
import type { ConditionLog } from "../log/condition-log.ts";
import { ACCOUNT_KEY_REMEDY } from "../log/drop-text.ts";
import type { WarningCode } from "../log/process-warning.ts";
import { isPublic } from "../network/advertise.ts";
import { NO_DESCRIPTOR } from "../network/system-words.ts";
import type { Scheduler, TimerHandle } from "../time/scheduler.ts";
import { readyAloneReason } from "./first-join.ts";
import { isKeyMismatch } from "./join-failure.ts";
import { describeJoin, type JoinState } from "./join-state.ts";
import type { SeedFailure } from "./join-targets.ts";

/** Time after the start at which the seeds are judged: ms. A seed that starts 20 s late has been reached by then. */
const SEEDS_JUDGED_MS = 28_000;

const DESCRIPTOR_REMEDY = "raise the open file limit (ulimit -n), or close leaked files and sockets";

interface SetupHost {
  readonly scheduler: Scheduler;
  readonly conditions: ConditionLog;
  readonly usesAccountKey: boolean;
  hasKey(): boolean;
  /** The addresses at which the node listens, and the advertised one. */
  endpoints(): readonly Endpoint[];
  /** The failures of seeds that keep this node from its pool. */
  seedFailures(): readonly SeedFailure[];
  joinState(): JoinState;
  /** The taken port of its range, if this node has no seeds and has met no member. */
  unmetPort(): number | undefined;
  /** Emits a process warning, unless the program has a logger. */
  warn(code: WarningCode, message: string): void;
}

export class SetupWarnings {
  readonly #host: SetupHost;
  #timer: TimerHandle | undefined;
  #hasWarnedOfKey = false;
  #hasWarnedOfLoopbackRule = false;

  constructor(host: SetupHost) {
    this.#host = host;
  }

  start(): void {
    const { scheduler } = this.#host;
    this.checkKey();
    this.#timer = scheduler.add(() => {
      this.stop();
      this.#checkSeeds();
      this.#checkMissingSeeds();
    });
    this.#timer.set(scheduler.time.now() + SEEDS_JUDGED_MS);
  }

  stop(): void {
    this.#timer?.close();
    this.#timer = undefined;
  }

  /** To be called again when the host's addresses have changed. */
  checkKey(): void {
    const host = this.#host;
    if (this.#hasWarnedOfKey || host.hasKey()) return;
    const open = host.endpoints().find(({ address }) => isPublic(address));
    if (open === undefined) return;
    this.#hasWarnedOfKey = true;
    const address = formatEndpoint(open);
    const message =
      `this node is listening on the public address ${address} without an encryption key: any program that can reach the port can ` +
      "join the pool and read its messages; set keys (-encrypt) to the output of `npx hearsay keygen`, or bind to a private address";
    host.conditions.warn("no-key", "", { address }, message);
    host.warn("HEARSAY_NO_KEY", message);
  }

  /**
   * Warns at once if the loopback rule keeps a seed out, also if other seeds have answered: the members that run on the account's
   * key find each other, and would form a second pool unnoticed. A logger receives each failure anyway.
   */
  onSeedsTried(failures: readonly SeedFailure[]): void {
    const failure = failures.find((one) => this.#isDueToLoopbackRule(one));
    if (failure === undefined || this.#hasWarnedOfLoopbackRule) return;
    this.#hasWarnedOfLoopbackRule = true;
    this.#host.warn("HEARSAY_SEED_MISMATCH", this.explain([failure])!);
  }

  /** A pool's seed may have no seeds of its own, and then learns only this way that the loopback rule keeps its pool out. */
  onUnencryptedMessage(): void {
    if (!this.#host.usesAccountKey || this.#hasWarnedOfLoopbackRule) return;
    this.#hasWarnedOfLoopbackRule = true;
    const address = formatEndpoint(this.#host.endpoints()[0]!);
    const problem = `a member has sent unencrypted messages to ${address}, which this node does not accept`;
    this.#host.warn("HEARSAY_SEED_MISMATCH", `${problem}; ${ACCOUNT_KEY_REMEDY}`);
  }

  #isDueToLoopbackRule({ code }: SeedFailure): boolean {
    return code === "beyond-loopback" || (this.#host.usesAccountKey && isKeyMismatch(code));
  }

  onReadyAlone(): void {
    this.#host.conditions.warn("ready-alone", "", {}, readyAloneReason.message);
    this.#host.warn("HEARSAY_READY_ALONE", readyAloneReason.message);
  }

  onNoDescriptor(code: string): void {
    const message = `this process is ${NO_DESCRIPTOR} (${code}), so new TCP connections to and from members are failing; ${DESCRIPTOR_REMEDY}`;
    this.#host.conditions.warn("no-descriptors", "", { code }, message);
    this.#host.warn("HEARSAY_NO_DESCRIPTORS", message);
  }

  #checkMissingSeeds(): void {
    const port = this.#host.unmetPort();
    if (port === undefined) return;
    const message =
      `this node has no seeds and is alone, but another process is using port ${port} in its port range: the processes on this host are not sharing ` +
      "data or rate limits; set seeds to the addresses of all hosts, including this host";
    this.#host.conditions.warn("seeds-missing", "", { port }, message);
    this.#host.warn("HEARSAY_SEEDS_MISSING", message);
  }

  /** A logger has received each failure already, and lacks only the remedy for a seed whose other seeds are down. */
  #checkSeeds(): void {
    const failures = this.#host.seedFailures();
    if (failures.length === 0 || this.#hasWarnedOfLoopbackRule) return;
    const state = this.#host.joinState();
    if (state.is === "failed" && state.remedy) {
      const message = `this node has not found its pool and is still trying: the seed ${describeJoin(state)}`;
      this.#host.conditions.warn("seeds-down", "", {}, message);
      this.#host.warn("HEARSAY_NO_SEED", message);
      return;
    }
    const code = failures.some(({ cause }) => cause === "rejected") ? "HEARSAY_SEED_MISMATCH" : "HEARSAY_NO_SEED";
    this.#host.warn(code, `this node has not found its pool and is still trying: ${this.explain(failures)}`);
  }

  /** The most telling failure with its remedy. Undefined if there is none. */
  explain(failures: readonly SeedFailure[]): string | undefined {
    // A seed that has answered says more about the mistake than a seed that is down.
    const failure = failures.find(({ cause }) => cause === "rejected") ?? failures[0];
    if (failure === undefined) return undefined;
    const problem = failure.error.includes(failure.address) ? failure.error : `${failure.address}: ${failure.error}`;
    // The texts of these failures have their remedies, which a caller of `join` needs too.
    if (failure.code === "list-refused" || this.#isDueToLoopbackRule(failure)) return `the seed ${problem}`;
    return `the seed ${problem}; ${this.#remedy(failure)}`;
  }

  #remedy({ cause, code }: SeedFailure): string {
    if (code === "no-descriptor") return DESCRIPTOR_REMEDY;
    if (cause === "unresolved") return "correct the name in seeds, or its DNS record";
    if (cause === "silent") return "check the seed address, start a member there, or open its port for TCP and UDP";
    if (code === "not-encrypted")
      return "encryption is enabled on this node but not on the seed: configure all members with the same keys";
    if (code === "closed")
      return "configure all members with the same label and keys, check cidrsAllowed, and exclude the gossip port from sidecars";
    if (code !== "decrypt-failed") return "configure all members with the same label and keys, and check cidrsAllowed";
    return this.#host.hasKey()
      ? "configure all members with the same keys"
      : "encryption is enabled on the seed but not on this node: configure all members with the same keys";
  }
}
