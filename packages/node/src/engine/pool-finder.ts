/**
 * Finds the pool of a node: through its seeds, the members of an earlier run, and the program's calls of `join`.
 * `SeedRounds` and `Rejoiner` choose when to try, `JoinExchanges` joins each address, and `FirstJoin` derives the `JoinState`
 * from the results. This class runs each `Round`, and remembers two facts that never revert: `#wasMember` and `#hasJoinResult`.
 */

import { addressBytes, type Endpoint, formatEndpoint, mappedBytes, type SwimEvent } from "@hearsay/core";
import type { JoinProgress } from "@hearsay/mesh/first-sync";
import type { MeshEvent } from "@hearsay/mesh/model/types";
import type { HealthReason, Replay } from "../api/api.ts";
import { abortable, closedError } from "../api/errors.ts";
import type { ConditionLog } from "../log/condition-log.ts";
import { allowedBy } from "../network/address-ranges.ts";
import { Alarm } from "../time/alarm.ts";
import type { Scheduler } from "../time/scheduler.ts";
import { AddressWatch } from "./address-watch.ts";
import type { JoinEngine, JoinOptions } from "./engine-options.ts";
import { FIRST_ROUND_MS, FirstJoin, readyAloneReason } from "./first-join.ts";
import { type Exchange, JoinExchanges } from "./join-exchanges.ts";
import { isJoining, type JoinState } from "./join-state.ts";
import { JoinTargets, type TargetContext } from "./join-targets.ts";
import { isOtherProgram } from "./project-label.ts";
import { ReferredJoins } from "./referred-join.ts";
import { Rejoiner, type RememberedPool } from "./rejoin.ts";
import { reachedAddress } from "./return-path.ts";
import { type Joined, SeedRounds } from "./seed-rounds.ts";
import { SeedWait } from "./seed-wait.ts";
import { SetupWarnings } from "./setup-warnings.ts";

/** One attempt to join the addresses of some targets. With `replays`, each join also requests the peer's recent user events. */
type Round =
  /** The program has called `join`. All addresses are dialled. */
  | { readonly is: "call"; readonly targets: readonly string[]; readonly replays: boolean }
  /** `SeedRounds` tries the seeds. */
  | {
      readonly is: "seeds";
      readonly targets: readonly string[];
      readonly replays: boolean;
      /** Selects the addresses to dial. */
      readonly wanted: (to: Endpoint) => boolean;
      /** The joins of earlier rounds that were under way when this round began. */
      readonly overdue: ReadonlySet<Exchange>;
      /** The value of `#seedsVersion` when this round began. */
      readonly seedsVersion: number;
    };

export class PoolFinder {
  readonly address: AddressWatch;
  readonly exchanges: JoinExchanges;
  readonly warnings: SetupWarnings;
  readonly #engine: JoinEngine;
  readonly #options: JoinOptions;
  readonly #seeds: SeedRounds;
  readonly #rejoiner: Rejoiner | undefined;
  readonly #referred: ReferredJoins;
  readonly #firstJoin: FirstJoin;
  readonly #wait: SeedWait;
  /** Aborts DNS queries when the engine closes. */
  readonly #lifetime = new AbortController();
  /** Ends the wait of `start` for the first round. */
  #onFirstSuccess: (() => void) | undefined;
  /** Whether this node has been in a pool with other members during this run. */
  #wasMember = false;
  /** Whether another member has answered a join, or an attempt at the seeds has ended. */
  #hasJoinResult = false;
  /** Increases when the seeds are replaced. */
  #seedsVersion = 0;
  /** The addresses and failures of the latest round at the seeds, which may still be under way. */
  #seedRound: JoinTargets | undefined;

  constructor(engine: JoinEngine, options: JoinOptions, conditions: ConditionLog) {
    this.#engine = engine;
    this.#options = options;
    const { swim, binding, settings, platform } = options;
    const { scheduler } = platform;
    this.#wait = new SeedWait(scheduler.time, swim, () => options.onSeedsTried?.());
    this.#firstJoin = new FirstJoin({
      isLazy: settings.lazySeeds,
      isReadyAlone: settings.readyAlone === true,
      isExpecting: () => this.#wait.isRunning,
      hasSeeds: () => this.#seeds.targets.length > 0,
      isNew: () => this.#isNew,
    });
    const isAllowed = allowedBy(settings.cidrsAllowed);
    const checkOwnAddress = (address: string) => {
      if (isAllowed?.(address) ?? true) return;
      const text = `this node's own address ${address} is not in cidrsAllowed: members with the same ranges will reject this node; add a range that includes the address`;
      conditions.warn("address-outside", address, { address }, text);
    };
    checkOwnAddress(binding.address);
    const pingHost = {
      swim,
      probeTimeoutMs: settings.config.probeTimeoutMs,
      time: scheduler.time,
      signal: this.#lifetime.signal,
      run: (command: (now: number) => void) => engine.run(command),
    };
    this.#referred = new ReferredJoins({ ...pingHost, joinSoon: () => this.#seeds.hurry() });
    this.address = new AddressWatch({
      bound: binding.bound.address,
      fixed: settings.advertiseHost !== undefined,
      listening: () => binding.listeningAddresses(),
      swim,
      move: (address) => {
        checkOwnAddress(address);
        engine.run((now) => options.setAddress(mappedBytes(addressBytes(address)!), now));
        this.#rejoiner?.catchUp();
        this.warnings.checkKey();
      },
      reached: (peer, advertised, other) => reachedAddress(pingHost, peer, advertised, other),
      logger: options.logger,
      conditions,
      now: () => engine.driver.now(),
    });
    this.exchanges = new JoinExchanges(engine, options, this.address);
    this.#seeds = new SeedRounds({
      swim,
      platform,
      logger: options.logger,
      isLazy: settings.lazySeeds,
      now: () => engine.driver.now(),
      isEnding: () => engine.isEnding,
      isClosed: () => engine.closed,
      ownAddresses: () => this.#ownAddresses(),
      livingPeers: () => this.#living(swim.name),
      unsuspectedPeers: () =>
        swim
          .members()
          .flatMap(({ name, state, endpoint }) => (state === "alive" && name !== swim.name ? endpoint : [])),
      isOtherHost: (address) => this.address.isOtherHost(address),
      join: (targets, isMerge, wanted) => {
        const replays = isMerge || this.#isReturning;
        const overdue = this.exchanges.openAtSeeds;
        return this.#run({ is: "seeds", targets, replays, wanted, overdue, seedsVersion: this.#seedsVersion });
      },
    });
    this.warnings = new SetupWarnings({
      scheduler,
      conditions,
      usesAccountKey: settings.usesAccountKey,
      hasKey: options.hasKey,
      endpoints: () => this.#ownEndpoints(),
      seedFailures: () => this.#seeds.blockingFailures,
      joinState: () => this.state,
      unmetPort: () => (this.#isNew && this.#seeds.targets.length === 0 ? settings.takenPort : undefined),
      warn: (code, message) => options.warn?.(code, message),
    });
    this.setSeeds(settings.seeds);
    if (options.remembered) this.#rejoiner = this.#makeRejoiner(options.remembered, scheduler);
  }

  get state(): JoinState {
    return this.#firstJoin.state;
  }

  /** See `NodePort`. With `lazySeeds` the program joins by itself, and has the result. */
  get unmetPool(): string | undefined {
    const [seeds, round] = [this.#seeds, this.#seedRound];
    if (!this.#isNew || seeds.hasMetMember || seeds.targets.length === 0 || this.#options.settings.lazySeeds)
      return undefined;
    const failures = [...(round?.failures ?? []), ...seeds.blockingFailures];
    const isFirst =
      this.#firstJoin.hasFoundNoObstacle || [...this.#ownAddresses()].some((own) => round?.found.has(own));
    if (isFirst) return this.warnings.explain(failures.filter(({ cause }) => cause === "rejected"));
    return (
      this.warnings.explain(failures) ??
      `no seed has responded yet (${seeds.targets.join(", ")}); check the seeds, and await node.ready() before using the node`
    );
  }

  /** The health reason of a node that may run apart from its pool. A node that still waits reports `joining` instead. */
  get seedReason(): HealthReason | undefined {
    const state = this.state;
    if (state.is === "gave-up") return readyAloneReason;
    if (isJoining(state) || state.is === "no-seeds") return undefined;
    // A seed can lead back to this node, as the host's own name does on Debian. That join makes the node ready with any key.
    const { keyMismatch, reason } = this.#seeds;
    if (!keyMismatch) return reason;
    const message = `this node has not joined its pool: ${this.warnings.explain([keyMismatch])}`;
    return { code: "seeds-unreached", severity: "warning", message };
  }

  get #isNew(): boolean {
    const { swim } = this.#options;
    return !this.#wasMember && (swim.aliveCount <= 1 || swim.isMergingFirstList);
  }

  /** Whether this node has seeds, or members of an earlier run, to join. */
  get expectsPool(): boolean {
    return this.#seeds.targets.length > 0 || (this.#rejoiner?.hasMembers ?? false);
  }

  get progress(): JoinProgress {
    const state = this.state;
    if (isJoining(state)) return "unjoined";
    // Gossip may name some members before a seed has sent the whole list.
    if (state.is !== "no-seeds" && !this.#hasJoinResult) return "searching";
    const isAlone = this.#options.swim.aliveCount <= 1;
    if (this.#wait.isRunning) return isAlone ? "searching" : "expecting";
    return this.#rejoiner?.isFirstRound && isAlone ? "searching" : "settled";
  }

  /** See `SeedWait`. */
  holdsBack(member: Endpoint): boolean {
    return this.#wait.holdsBack(member);
  }

  /** Called when the protocol machine has started. See `Engine.start`. */
  async start(signal: AbortSignal | undefined): Promise<void> {
    if (this.#isReturning && !this.#engine.closed) this.#replayEvents();
    this.#rejoiner?.start();
    if (!this.#engine.closed) this.warnings.start();
    if (this.#seeds.targets.length === 0 || this.#options.settings.lazySeeds) return;
    const limit = new Alarm(this.#options.platform.scheduler.time, { keepsProcess: true });
    const first = new Promise<void>((resolve) => {
      limit.set(FIRST_ROUND_MS, resolve);
      this.#onFirstSuccess = resolve;
      void this.#seeds.run().then(resolve);
    });
    await abortable(first, signal, "starting").finally(() => limit.clear());
  }

  /** Replaces the seeds, from the next attempt on. */
  setSeeds(seeds: readonly string[]): void {
    this.#seedsVersion++;
    this.#seeds.set(seeds);
  }

  /** Runs a round for the program's call of `join`. */
  join(targets: readonly string[], replay: Replay): Promise<Joined> {
    if (replay === true) this.#replayEvents();
    return this.#run({ is: "call", targets, replays: replay === "missed" ? this.#isReturning : replay });
  }

  /** Runs a round at the seeds. Resolves to whether another process has answered. Undefined if the node may contact no seed. */
  trySeeds(): Promise<boolean> | undefined {
    const { targets } = this.#seeds;
    if (targets.length === 0 || this.state.is === "lazy") return undefined;
    const own = this.#ownAddresses();
    return this.join(targets, false).then(({ answered }) => answered.some((to) => !own.has(formatEndpoint(to))));
  }

  /** Called when the node leaves. No further round begins. */
  stop(): void {
    this.#seeds.stop();
    this.#wait.stop();
    this.warnings.stop();
    this.#rejoiner?.stop();
  }

  /** Ends all timers, pings and DNS queries. */
  close(): void {
    this.#lifetime.abort();
    this.#seeds.stop();
    this.#wait.stop();
    this.#rejoiner?.stop();
    this.address.close();
    this.warnings.stop();
  }

  onEvent(event: MeshEvent | SwimEvent): void {
    switch (event.type) {
      case "join-result":
        if (event.errorCode === undefined) this.#onFirstSuccess?.();
        this.exchanges.onResult(event);
        break;
      case "evidence": {
        const { name, evidence } = event;
        const { swim } = this.#options;
        const isSuspicion = evidence.type === "suspected" || evidence.type === "confirmed";
        const suspect = isSuspicion && evidence.from === swim.name ? swim.member(name) : undefined;
        if (suspect) this.#seeds.onProbeFailed(suspect.endpoint);
        const isOwn = name === swim.name && evidence.type === "refuted";
        // Not counted: claims about an earlier process, which name no suspector, and member lists in which this node is
        // suspect, which name the node itself.
        if (isOwn && evidence.from !== "" && evidence.from !== name) this.address.onSuspected();
        break;
      }
      case "member-update":
        this.#onMember(event.member);
        break;
      case "member-join":
        this.#onMember(event.member);
        this.#wait.onMemberJoined();
        this.#rejoiner?.onMembersChanged();
        this.#seeds.update();
        break;
      case "member-leave":
      case "member-failed":
        this.#seeds.onMemberGone(event.member.endpoint);
        this.#seeds.update();
        break;
      case "dropped":
        if (event.reason === "not-encrypted") this.warnings.onUnencryptedMessage();
        break;
      case "reconnected":
        this.#seeds.update();
        break;
      case "isolated":
        this.#wasMember = true;
        this.#rejoiner?.onMembersChanged();
        this.#seeds.update();
        break;
      default:
    }
  }

  #onMember({ name, endpoint }: { readonly name: string; readonly endpoint: Endpoint }): void {
    if (name === this.#options.swim.name) return;
    this.#seeds.onMember(endpoint);
    this.#referred.onMember(endpoint);
    this.address.onMember({ name, endpoint });
  }

  async #run(round: Round): Promise<Joined> {
    const answered: Endpoint[] = [];
    const own = this.#ownAddresses();
    const all = new JoinTargets(round.is === "seeds" ? round.wanted : () => true, async (to) => {
      const error = await this.#referred.join(to, (address) => this.#exchange(round, address));
      if (error === undefined && !this.#hasJoinResult && !own.has(formatEndpoint(to))) {
        if (this.#includesSeed(round) && !this.#engine.isEnding) this.#wait.onAnswered(all);
        this.#onJoinResult();
      }
      if (error === undefined) answered.push(to);
      else if (!this.#isAtCurrentSeeds(round) || !isOtherProgram(this.#options.settings.label, error.code))
        all.onFailed(to, error);
    });
    if (this.#includesSeed(round) && this.#firstJoin.onAttempt()) this.#options.onSeedsTried?.();
    await all.resolve(round.targets, this.#resolveContext());
    if (this.#engine.closed) throw closedError();
    if (this.#isAtCurrentSeeds(round)) this.#seedRound = all;
    const leadsHere = [...own].some((address) => all.found.has(address));
    if (this.#includesSeed(round) && !this.#engine.isEnding) this.#wait.onResolved(all, leadsHere);
    await all.finish();
    if (answered.length > 0 && !this.#engine.isEnding) this.#engine.run((now) => this.#options.joined(now));
    this.#wasMember ||= answered.some((to) => !own.has(formatEndpoint(to)));
    if (this.#includesSeed(round)) this.#afterSeedsTried(round, all, leadsHere);
    return { failures: all.failures, answered };
  }

  #exchange(round: Round, to: Endpoint): Exchange {
    if (round.is === "call") return this.exchanges.join(to, round.replays);
    return this.exchanges.joinSeed(to, round.replays, round.overdue);
  }

  /** False for a call of the program, and for a round whose seeds were replaced meanwhile. */
  #isAtCurrentSeeds(round: Round): boolean {
    return round.is === "seeds" && round.seedsVersion === this.#seedsVersion;
  }

  /** Any round with a seed among its targets counts for the `JoinState`, also a call of the program. */
  #includesSeed({ targets }: Round): boolean {
    return targets.some((target) => this.#seeds.targets.includes(target));
  }

  /** @param leadsHere one of the seeds is this node */
  #afterSeedsTried(round: Round, all: JoinTargets, leadsHere: boolean): void {
    this.#firstJoin.onRound(all, leadsHere);
    const { settings, swim } = this.#options;
    const mayGiveUp = settings.readyAlone && this.#isAtCurrentSeeds(round);
    if (mayGiveUp && this.#firstJoin.decideAlone(all, leadsHere, swim.lateness, this.#engine.driver.now()))
      this.warnings.onReadyAlone();
    this.#seeds.onTried(all.failures);
    this.warnings.onSeedsTried(all.failures);
    this.#onJoinResult();
  }

  #onJoinResult(): void {
    this.#hasJoinResult = true;
    this.#options.onSeedsTried?.();
  }

  /**
   * Whether a join returns this node to a pool that it belonged to, in this run or, by its snapshot, in an earlier one. Only
   * then does the node request the user events that it has missed; the protocol machine leaves out events that the node has
   * seen and those from before its first join. A new member receives none from before its join.
   */
  get #isReturning(): boolean {
    return this.#wasMember || (this.#rejoiner?.hasMembers ?? false);
  }

  #replayEvents(): void {
    this.#engine.run((now) => this.#options.replayEvents?.(now));
  }

  #makeRejoiner(pool: RememberedPool, scheduler: Scheduler): Rejoiner {
    const { settings, swim, logger } = this.#options;
    const rng = this.#options.platform.newRng();
    return new Rejoiner({
      random: () => rng.float(),
      pool,
      name: settings.name,
      ownAddresses: () => this.#ownAddresses(),
      aliveCount: () => swim.aliveCount,
      living: () => this.#living(),
      exchange: (to) => this.exchanges.join(to, true),
      giveUpMs: settings.config.reconnectTimeoutMs,
      scheduler,
      logger,
    });
  }

  /** Addresses of the members that are alive or suspect, this node included. @param except the name of a member to leave out */
  #living(except?: string): readonly Endpoint[] {
    const alive = this.#options.swim.members().filter(({ state }) => state === "alive" || state === "suspect");
    return alive.filter(({ name }) => name !== except).map(({ endpoint }) => endpoint);
  }

  #resolveContext(): TargetContext {
    const { family, address, port } = this.#options.binding.bound;
    const reach = family === 4 ? 4 : address === "::" ? "both" : 6;
    return {
      resolver: this.#options.platform.resolver,
      findSeeds: this.#options.findSeeds,
      time: this.#options.platform.scheduler.time,
      defaultPort: port,
      reach,
      signal: this.#lifetime.signal,
    };
  }

  #ownAddresses(): ReadonlySet<string> {
    return new Set([...this.#ownEndpoints(), this.#options.binding.bound].map(formatEndpoint));
  }

  /** The advertised address, and the addresses at which this node listens. */
  #ownEndpoints(): readonly Endpoint[] {
    const { port } = this.#options.binding.bound;
    return [
      this.#options.swim.endpoint,
      ...this.#options.binding.listeningAddresses().map((address) => ({ address, port })),
    ];
  }
}
