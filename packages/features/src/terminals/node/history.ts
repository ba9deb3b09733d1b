/**
 * The failures from before a node's join, as an older member has seen them. They only complete the answers to operators: the node's own
 * member table stays as it is, because quorums and alarms count that table.
 */

import { answersGreetings, type Question, type Welcome } from "@hearsay/agent/health/greeting";
import type { Explanation, Member, WallEvidence } from "@hearsay/node/api/api";
import type { MemberHistory } from "@hearsay/node/members/history";
import type { ApiHost } from "@hearsay/node/port/feature";
import { within } from "@hearsay/node/time/pause";

/**
 * Most members that one question goes to. Once this many have reported no further failure, the node stops asking.
 * Each costs a connection.
 */
const WITNESSES = 8;
/** Longest wait of a request for the answers: ms. Higher values let a silent member delay `hearsay members`. */
const WAIT_MS = 500;
/** Time for which an answer about failed members is used again: ms. Clients that poll then cause at most one round in a second. */
const FRESH_MS = 1000;

export type Greet = (member: Member, question: Question) => Promise<Welcome | undefined>;
export type Failure = NonNullable<Welcome["failed"]>[number];

export class History implements MemberHistory {
  /** An agent may be an operator's, which replaces no member. Its join has caused the witness's mark `replaced` all the same. */
  isOfAgent = false;
  readonly #host: ApiHost;
  readonly #greet: Greet;
  /** The oldest member that knows further failures, with its last answer. */
  #witness: Welcome | undefined;
  /** Members that have known no further failure. */
  readonly #agreeing = new Set<string>();
  /** Members that have not answered the last round. No request waits for them again. */
  #silent = new Set<string>();
  #round: { readonly at: number; readonly waited: Promise<unknown> } | undefined;

  constructor(host: ApiHost, greet: Greet) {
    this.#host = host;
    this.#greet = greet;
  }

  async members(): Promise<Member[]> {
    const earlier = (await this.failures()).map(({ member }) => member);
    const own = this.#host.publicNode.members();
    return earlier.length === 0 ? own : [...own, ...earlier].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** The failed members that this node has never known. */
  async failures(): Promise<Failure[]> {
    const at = this.#host.node.scheduler.time.now();
    if (!this.#round || at - this.#round.at >= FRESH_MS) this.#round = { at, waited: this.#askForFailures() };
    await this.#round.waited;
    const witness = this.#witness;
    if (!witness) return [];
    return this.#unknown(witness).map(({ member, summary }) => ({
      member: this.#shown(member),
      summary: seenBy(witness, summary),
    }));
  }

  async why(name: string): Promise<Explanation | undefined> {
    const { publicNode, node } = this.#host;
    const answers: Welcome[] = [];
    const asked = this.#candidates((other) => other !== name).map(async (member) => {
      const answer = await this.#greet(member, { why: name });
      if (answer?.why) answers.push(answer);
    });
    await this.#wait(asked);
    const own = publicNode.why(name);
    const [witness] = answers.sort((a, b) => b.ageMs - a.ageMs);
    if (!witness?.why) return own;
    const { summary } = witness.why;
    const member = witness.why.member && this.#shown(witness.why.member);
    const evidence = witness.why.evidence.map((one) => ({ ...one, witness: witness.name }) as unknown as WallEvidence);
    // A living member that this node does not list is no part of its history.
    if (!own) return member?.status === "alive" ? own : { name, member, evidence, summary: seenBy(witness, summary) };
    // Ages are compared, because the two clocks may differ.
    const ownMs = node.date().getTime() - (own.evidence[0]?.time ?? own.member!.since).getTime();
    const earlier = evidence.filter(({ time }) => witness.now.getTime() - time.getTime() > ownMs);
    if (!earlier.some(({ type }) => type === "dead")) return own;
    const addition = `${witness.name} has seen it fail earlier`;
    return { ...own, evidence: [...earlier, ...own.evidence], summary: `${own.summary}; ${addition}` };
  }

  #askForFailures(): Promise<unknown> {
    const [witness] = this.#candidates((name) => name === this.#witness?.name);
    if (!witness) this.#witness = undefined;
    const isSettled = this.#agreeing.size >= WITNESSES;
    const members = witness ? [witness] : isSettled ? [] : this.#candidates((name) => !this.#agreeing.has(name));
    const wasSilent = this.#silent;
    const silent = new Set(members.map(({ name }) => name));
    this.#silent = silent;
    const asked = members.map(async (member) => {
      const answer = await this.#greet(member, { failed: true });
      if (!answer) return;
      silent.delete(member.name);
      const isWitness = answer.name === this.#witness?.name;
      if (this.#unknown(answer).length === 0) {
        this.#agreeing.add(member.name);
        if (isWitness) this.#witness = undefined;
      } else if (isWitness || answer.ageMs > (this.#witness?.ageMs ?? 0)) this.#witness = answer;
    });
    return this.#wait(asked.filter((_, i) => !wasSilent.has(members[i]!.name)));
  }

  #shown(member: Failure["member"]): Failure["member"] {
    const { replaced: _, ...unmarked } = member;
    return this.isOfAgent ? unmarked : member;
  }

  #unknown({ failed = [] }: Welcome): Failure[] {
    const { node } = this.#host;
    const isUnknown = ({ name, status }: Member) =>
      status === "failed" && !node.member(name) && node.evidence(name).length === 0;
    return failed.filter(({ member }) => isUnknown(member));
  }

  /** The members to ask: the witness, then those that this node has known for longest. */
  #candidates(isWanted: (name: string) => boolean): Member[] {
    const rank = ({ name, since }: Member) => (name === this.#witness?.name ? 0 : since.getTime());
    return this.#host.publicNode
      .alive()
      .filter(({ name, reservedTags }) => isWanted(name) && answersGreetings(reservedTags))
      .sort((a, b) => rank(a) - rank(b))
      .slice(0, WITNESSES);
  }

  async #wait(questions: readonly Promise<unknown>[]): Promise<void> {
    if (questions.length > 0)
      await within<unknown>(this.#host.node.scheduler.time, WAIT_MS, Promise.all(questions), () => {});
  }
}

const seenBy = ({ name }: Welcome, summary: string) => `${summary} (as ${name} saw it)`;
