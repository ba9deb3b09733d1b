/**
 * The documented states from which a pool does not recover by itself. Such a state excuses a missing recovery once: the run then demands
 * the health reason, applies the remedy, and demands the recovery again.
 */
import type { Context, Process, Violation } from "./checker.ts";

export interface OperatorState {
  /** The code of its health reason. */
  readonly code: string;
  /** The words by which the reason's message names the remedy. */
  readonly remedyText: string;
  /** The kinds of violations that the state can cause. */
  readonly excuses: RegExp;
  /** The processes that must report the state. The history decides that, because a node must not excuse itself. Empty: no excuse. */
  reporters(run: Context): readonly Process[];
  /** Follows the manual, through the public API. */
  remedy(run: Context): Promise<unknown>;
}

const withLostKeys = ({ nodes, history }: Context) =>
  nodes.filter(({ machine }) => history.signedClaims === "enforce" && machine.hasLostIdentity);

/** docs/production/signed-claims.md, "Lost keys". */
const lostKey: OperatorState = {
  code: "refused",
  remedyText: "identity forget",
  excuses: /^members: /,
  reporters: withLostKeys,
  async remedy(run) {
    for (const { machine } of withLostKeys(run))
      for (const { api } of run.nodes)
        if (api.member(machine.name)?.status !== "alive") await api.identity.forget(machine.name);
  },
};

export const operatorStates: readonly OperatorState[] = [lostKey];

/** A violation for each process whose health lacks the state or its remedy. */
export function* missingReports(run: Context, state: OperatorState): Iterable<Violation> {
  for (const { name, api } of state.reporters(run)) {
    const { reasons } = api.health();
    if (!reasons.some(({ code, message }) => code === state.code && message.includes(state.remedyText)))
      yield { kind: `recovery: no report of ${state.code}`, text: `${name} has ${JSON.stringify(reasons)}` };
  }
}
