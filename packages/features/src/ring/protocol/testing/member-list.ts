/** A model of one process's member list, and of rendezvous hashing among three members. */
import type { HolderList, ListedMember, Ranking } from "../contract.ts";
import { Stage } from "../drain-tag.ts";

export const names = ["a", "b", "c"];
/** A key spells the order of its owners, so these six stand for all keys. */
export const keys = ["abc", "acb", "bac", "bca", "cab", "cba"];

const rankings = new Map<string, Ranking>();

export function rankingOf(members: readonly string[]): Ranking {
  const sorted = names.filter((name) => members.includes(name));
  const id = sorted.join();
  if (!rankings.has(id)) {
    const orders = new Map(keys.map((key) => [key, [...key].filter((name) => sorted.includes(name))]));
    rankings.set(id, {
      names: sorted,
      has: (name) => sorted.includes(name),
      with: (added, removed = []) => rankingOf([...sorted, ...added].filter((name) => ![...removed].includes(name))),
      rank: (key) => orders.get(key)!,
    });
  }
  return rankings.get(id)!;
}

export interface Claim extends ListedMember {
  readonly name: string;
  readonly state: "alive" | "dead" | "left";
  readonly stage: Stage;
}

export class MemberList implements HolderList {
  readonly claims = new Map<string, Claim>();
  readonly terms = new Map<string, string>();
  living: string[] = [];
  ring = rankingOf([]);
  readonly #changes: string[] = [];
  #digest = "";

  get version(): number {
    return this.#changes.length;
  }

  since(version: number): Set<string> {
    return new Set(this.#changes.slice(Math.max(0, version)));
  }

  digest(): string {
    return this.#digest;
  }

  /** SWIM's rule: only a higher incarnation overrides the end of a member. */
  merge(claim: Claim): void {
    const { name, state, stage, term, incarnation } = claim;
    const known = this.claims.get(name)?.incarnation ?? -1;
    if (state === "alive" ? incarnation <= known : incarnation < known) return;
    this.claims.set(name, claim);
    this.#changes.push(name);
    if (state === "alive" && stage !== Stage.out) this.terms.set(name, term!);
    else this.terms.delete(name);
    this.living = names.filter((one) => this.claims.get(one)?.state === "alive");
    this.ring = rankingOf(this.living.filter((one) => this.claims.get(one)!.stage === Stage.owning));
    this.#digest = names.map((one) => this.terms.get(one)).join();
  }
}
