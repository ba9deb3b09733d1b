/** Contacts the seeds of a node at the times that `SeedPlan` chooses, and logs the results. */

import { type Endpoint, formatEndpoint, type Swim } from "@hearsay/core";
import type { JoinResult, Logger } from "../api/api.ts";
import type { Platform } from "../platform/platform.ts";
import type { TimerHandle } from "../time/scheduler.ts";
import { SeedAliases, SeedPlan, type SeedTask } from "./seeds.ts";

export type Joined = JoinResult & { readonly answered: readonly Endpoint[] };

export interface SeedHost {
  readonly swim: Pick<Swim, "aliveCount">;
  readonly platform: Platform;
  readonly logger: Logger | undefined;
  /** The first round waits until the node has lost all other members. */
  readonly isLazy: boolean;
  now(): number;
  /** Whether the node leaves or is closed. */
  isEnding(): boolean;
  isClosed(): boolean;
  ownAddresses(): ReadonlySet<string>;
  livingAddresses(): ReadonlySet<string>;
  /** Push/pull with the wanted addresses of the targets. @param isMerge the node is in a pool already */
  join(targets: readonly string[], isMerge: boolean, wanted: (to: Endpoint) => boolean): Promise<Joined>;
}

export class SeedRounds {
  readonly #host: SeedHost;
  readonly #aliases = new SeedAliases();
  /** The last error of each seed, so that a lasting error is logged once. */
  #trouble = new Map<string, string>();
  #targets: readonly string[] = [];
  #plan: SeedPlan | undefined;
  #timer: TimerHandle | undefined;

  constructor(host: SeedHost) {
    this.#host = host;
  }

  get targets(): readonly string[] {
    return this.#targets;
  }

  /** Replaces the seeds, from the next round on. */
  set(targets: readonly string[]): void {
    this.#targets = targets;
    if (targets.length === 0 || this.#plan) return;
    const { platform, isLazy, swim } = this.#host;
    const rng = platform.newRng();
    this.#plan = new SeedPlan({ random: () => rng.float(), lazy: isLazy });
    this.#timer = platform.scheduler.add(() => void this.run());
    if (swim.aliveCount > 1) this.update();
  }

  stop(): void {
    this.#timer?.close();
  }

  /** Informs the seed plan whether other members are alive. */
  update(): void {
    if (!this.#plan || this.#host.isEnding()) return;
    const now = this.#host.now();
    if (this.#host.swim.aliveCount > 1) this.#plan.connected(now);
    else this.#plan.isolated(now);
    this.#timer!.set(this.#plan.deadline);
  }

  /** Runs the round that is due, if there is one. */
  async run(): Promise<void> {
    const plan = this.#plan!;
    const task = plan.take(this.#host.now());
    if (task) {
      try {
        await this.#runTask(task);
      } catch (error) {
        // After a close or leave the error is expected. Any other error is logged, and the seeds are tried again.
        if (!this.#host.isEnding()) this.#host.logger?.warn({ err: error }, `seeds: ${String(error)}`);
      }
      plan.done(this.#host.now());
    }
    if (!this.#host.isEnding()) this.#timer!.set(plan.deadline);
  }

  async #runTask(task: SeedTask): Promise<void> {
    const { logger } = this.#host;
    const own = this.#host.ownAddresses();
    const known = task === "look" ? this.#host.livingAddresses() : undefined;
    const result = await this.#host.join(this.#targets, task === "look", (to) => {
      const text = formatEndpoint(to);
      return !own.has(text) && !(known && (known.has(text) || !this.#aliases.worthTrying(text)));
    });
    if (this.#host.isClosed()) return;
    if (result.answered.length > 0) {
      const members = this.#host.livingAddresses();
      for (const to of result.answered) {
        const text = formatEndpoint(to);
        this.#aliases.answered(text, members.has(text));
        if (task === "look") logger?.info({ seed: text }, `joined seed ${text}, which was not in the member list`);
      }
    }
    this.#report(result);
  }

  /** Logs a warning for each seed whose error is new; repeated errors have the level debug. */
  #report({ contacted, failures }: JoinResult): void {
    const { logger } = this.#host;
    const trouble = new Map(failures.map(({ address, error }) => [address, error]));
    for (const [address, error] of trouble) {
      const line = `seed ${address}: ${error}`;
      if (this.#trouble.get(address) === error) logger?.debug({ seed: address }, line);
      else logger?.warn({ seed: address }, line);
    }
    this.#trouble = trouble;
    if (contacted > 0) logger?.info({ contacted }, `joined by way of ${contacted} of the seeds`);
  }
}
