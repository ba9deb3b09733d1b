/** The health reports of the other members. A survey has no timer: a page's poll starts a round, and all pages share that round. */
import type { BaseNode } from "@hearsay/node/api/api";
import * as v from "valibot";
import type { Activity } from "./schema.ts";
import { WARNING_KINDS, warningsOf } from "./warnings.ts";

/** Shortest time between two rounds, a little below the page's interval: ms. */
const ROUND_MS = 4500;
/** Members in one round. The rounds of a minute open fewer connections than a node keeps, and 1,000 members fit into `KEPT_MS`. */
const ROUND_SIZE = 30;
const KEPT_MS = 180_000;
const ANSWER_MS = 1500;
/** Time until a member without a dashboard is asked again: ms. */
const ABSENT_MS = 30_000;
const MAX_WARNINGS = 4;
const MAX_LETTERS = 300;

const warning = v.tuple([v.picklist(WARNING_KINDS), v.pipe(v.string(), v.maxLength(MAX_LETTERS)), v.number()]);
const reportSchema = v.object({
  latenessMs: v.number(),
  warnings: v.pipe(v.array(warning), v.maxLength(MAX_WARNINGS)),
  /** Number of further warnings. */
  omitted: v.number(),
});

/** `absent`: the member has no dashboard that answers peers. */
const outcome = v.union([reportSchema, v.picklist(["absent", "silent", "invalid"])]);
export const findingSchema = v.object({ member: v.string(), ageMs: v.number(), outcome });
export type Finding = v.InferOutput<typeof findingSchema>;

/** Requests to the dashboards of other members, and the node's monotonic clock. */
export interface Peers {
  ask(member: string, question: unknown, timeoutMs: number): Promise<unknown>;
  now(): number;
}

export function reportOf(activity: Activity) {
  const all = warningsOf(activity);
  const warnings = all.slice(0, MAX_WARNINGS).map(([kind, text, figure]) => [kind, text.slice(0, MAX_LETTERS), figure]);
  return { latenessMs: activity.latenessMs, warnings, omitted: all.length - warnings.length };
}

export class Survey {
  readonly #node: BaseNode;
  readonly #peers: Peers;
  /** By member. `at` is the start of the round. */
  readonly #latest = new Map<string, { readonly at: number; readonly outcome: Finding["outcome"] }>();
  #round: { readonly at: number; readonly ended: Promise<unknown> } | undefined;

  constructor(node: BaseNode, peers: Peers) {
    this.#node = node;
    this.#peers = peers;
  }

  /** Omits the members that no recent round has asked. */
  async read(): Promise<Finding[]> {
    const now = this.#peers.now();
    if (!this.#round || now - this.#round.at >= ROUND_MS) this.#round = { at: now, ended: this.#askNext(now) };
    await this.#round.ended;
    const findings = Array.from(this.#latest, ([member, { at, outcome }]) => ({ member, ageMs: now - at, outcome }));
    return findings.filter(({ ageMs }) => ageMs < KEPT_MS);
  }

  /** Asks the members with the oldest outcomes. */
  #askNext(at: number): Promise<unknown> {
    const isPeer = (name: string) => name !== this.#node.name && this.#node.member(name)?.status === "alive";
    for (const name of this.#latest.keys()) if (!isPeer(name)) this.#latest.delete(name);
    const ageOf = (name: string) => at - (this.#latest.get(name)?.at ?? Number.MIN_SAFE_INTEGER);
    const isDue = (name: string) => this.#latest.get(name)?.outcome !== "absent" || ageOf(name) >= ABSENT_MS;
    const due = this.#node.members().flatMap(({ name }) => (isPeer(name) && isDue(name) ? name : []));
    const next = due.sort((a, b) => ageOf(b) - ageOf(a)).slice(0, ROUND_SIZE);
    return Promise.all(next.map(async (name) => this.#latest.set(name, { at, outcome: await this.#ask(name) })));
  }

  async #ask(member: string): Promise<Finding["outcome"]> {
    try {
      return v.parse(reportSchema, await this.#peers.ask(member, "report", ANSWER_MS), { abortEarly: true });
    } catch (error) {
      const { code } = error as { readonly code?: string };
      if (v.isValiError(error) || code === "HANDLER_FAILED") return "invalid";
      return code === "NO_HANDLER" || code === "OLD_MEMBER" || code === "UNSUPPORTED" ? "absent" : "silent";
    }
  }
}
