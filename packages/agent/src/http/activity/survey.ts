/** The health reports of the other members. A survey has no timer: a page's poll starts a round, and all pages share that round. */

import type { BaseNode } from "@hearsay/node/api/api";
import type { Peers } from "@hearsay/node/port/feature";
import * as v from "valibot";
import { MAX_LETTERS, MAX_WARNINGS } from "./report.ts";
import { WARNING_KINDS } from "./warnings.ts";

/** Shortest time between two rounds, a little below the page's interval: ms. */
const ROUND_MS = 4500;
/** Members in one round. The rounds of a minute open fewer connections than a node keeps, and 1,000 members fit into `KEPT_MS`. */
const ROUND_SIZE = 30;
const KEPT_MS = 180_000;
/** Time until an `absent` member is asked again: ms. */
const ABSENT_MS = 30_000;

const warning = v.tuple([v.picklist(WARNING_KINDS), v.pipe(v.string(), v.maxLength(MAX_LETTERS)), v.number()]);
const reportSchema = v.object({
  latenessMs: v.number(),
  warnings: v.pipe(v.array(warning), v.maxLength(MAX_WARNINGS)),
  /** Number of further warnings. */
  omitted: v.number(),
});

/** `absent`: the member offers no report, such as a Serf agent or a program without a dashboard. */
const outcome = v.union([reportSchema, v.picklist(["absent", "silent", "invalid"])]);
export const findingSchema = v.object({ member: v.string(), ageMs: v.number(), outcome });
export type Finding = v.InferOutput<typeof findingSchema>;

export class Survey {
  readonly #node: BaseNode;
  readonly #peers: Peers;
  readonly #answerMs: number;
  /** By member. `at` is the start of the round. */
  readonly #latest = new Map<string, { readonly at: number; readonly outcome: Finding["outcome"] }>();
  #round: { readonly at: number; readonly ended: Promise<unknown> } | undefined;

  /** @param answerMs time limit of a request; less than `ROUND_MS` */
  constructor(node: BaseNode, peers: Peers, answerMs: number) {
    this.#node = node;
    this.#peers = peers;
    this.#answerMs = answerMs;
  }

  /** In name order. Omits the members that no recent round has asked. */
  async read(): Promise<Finding[]> {
    const now = this.#peers.now();
    if (!this.#round || now - this.#round.at >= ROUND_MS) this.#round = { at: now, ended: this.#askNext(now) };
    await this.#round.ended;
    const findings = Array.from(this.#latest, ([member, { at, outcome }]) => ({ member, ageMs: now - at, outcome }));
    return findings.filter(({ ageMs }) => ageMs < KEPT_MS).sort((a, b) => (a.member < b.member ? -1 : 1));
  }

  /** Asks the members with the oldest outcomes. */
  #askNext(at: number): Promise<unknown> {
    const isPeer = (name: string) => name !== this.#node.name && this.#node.member(name)?.status === "alive";
    for (const name of this.#latest.keys()) if (!isPeer(name)) this.#latest.delete(name);
    const peers = this.#node.members().filter(({ name }) => isPeer(name));
    // Serf agents accept no requests, so they need no place in a round.
    for (const { name, capabilities } of peers)
      if (capabilities === "") this.#latest.set(name, { at, outcome: "absent" });
    const ageOf = (name: string) => at - (this.#latest.get(name)?.at ?? Number.MIN_SAFE_INTEGER);
    const isDue = (name: string) => this.#latest.get(name)?.outcome !== "absent" || ageOf(name) >= ABSENT_MS;
    const due = peers.map(({ name }) => name).filter(isDue);
    const next = due.sort((a, b) => ageOf(b) - ageOf(a)).slice(0, ROUND_SIZE);
    return Promise.all(next.map(async (name) => this.#latest.set(name, { at, outcome: await this.#ask(name) })));
  }

  async #ask(member: string): Promise<Finding["outcome"]> {
    try {
      return v.parse(reportSchema, await this.#peers.ask(member, "report", this.#answerMs), { abortEarly: true });
    } catch (error) {
      const { code } = error as { readonly code?: string };
      if (v.isValiError(error) || code === "HANDLER_FAILED") return "invalid";
      return code === "NO_HANDLER" || code === "OLD_MEMBER" || code === "UNSUPPORTED" ? "absent" : "silent";
    }
  }
}
