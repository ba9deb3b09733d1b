/**
 * The documented states from which a pool does not recover by itself. Such a state excuses a missing recovery once: the run then demands
 * the health reason, applies the remedy, and demands the recovery again.
 */
import type { Member } from "hearsay";
import { type Context, type Process, RECOVERY_MS, type Violation } from "./checker.ts";
import { SERVER_JOB, scheduleServerJob } from "./checkers/idle-servers.ts";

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
        if (["failed", "left"].includes(api.member(machine.name)?.status ?? ""))
          await api.identity.forget(machine.name);
  },
};

/** docs/guides/scheduled-jobs.md, "A clock was wrong". */
const delayedJob: OperatorState = {
  code: "job-delayed",
  remedyText: "rename the job",
  excuses: /^recovery: job does not tick$/,
  reporters({ history, nodes }) {
    const wasAhead = history.steps.some((step) => step.do === "clock" && step.offsetMs > RECOVERY_MS);
    const owner = nodes[0]!.api.owner(SERVER_JOB)?.name;
    return history.servers && wasAhead ? nodes.filter(({ api }) => api.name === owner) : [];
  },
  async remedy(run) {
    for (const process of run.nodes) scheduleServerJob(run, process, "renamed");
  },
};

const lostGateways = ({ started }: Context) =>
  new Set(started.flatMap(({ machine }) => (machine.spec.isGateway && machine.isRetired ? machine.name : [])));

/** docs/fleets/rollouts.md, "A halted roll-out". */
const haltedRollout: OperatorState = {
  code: "rollout-halted",
  remedyText: "hearsay force-leave",
  excuses: /^firmware: never ends/,
  reporters: (run) => (lostGateways(run).size >= run.nodes.length ? run.nodes : []),
  async remedy(run) {
    for (const name of lostGateways(run)) await run.nodes[0]!.api.forceLeave(name);
  },
};

/** The retired machines that a node lists as failed without a proof. The crash of a blocked process can lack one, like a power cut. */
function lostMachines({ started, nodes }: Context): string[] {
  const isSilent = (member: Member | undefined) => member?.status === "failed" && member.cause === undefined;
  const retired = new Set(started.flatMap(({ machine }) => (machine.isRetired ? machine.name : [])));
  return [...retired].filter((name) => nodes.some(({ api }) => isSilent(api.member(name))));
}

/** Calls `forceLeave` for the names in the printed commands of a health reason. */
function removeNamedOwners({ nodes }: Context, code: string): Promise<unknown> {
  const reasons = nodes.flatMap(({ api }) => api.health().reasons).filter((reason) => reason.code === code);
  const names = reasons.flatMap(({ message }): string[] => JSON.parse(/\[.*\]/.exec(message)?.[0] ?? "[]"));
  return Promise.all(Array.from(new Set(names), (name) => nodes.at(-1)!.api.forceLeave(name)));
}

/** Whether the lost machines had half of the owners, or more owners than have run without a restart since. */
function hasLostMajority(run: Context): boolean {
  const { history, started, nodes } = run;
  if (!(history.owners ?? history.servers)?.hasMajority) return false;
  const lost = lostMachines(run);
  const founders = nodes.filter(({ machine }) => !machine.spec.isGuest);
  const steady = founders.filter(({ startedAt }) => startedAt === started[0]!.startedAt);
  return lost.length >= founders.length || lost.length > Math.max(1, steady.length);
}

/** docs/production/troubleshooting.md, "A cache has lost its majority". */
const lostMajority: OperatorState = {
  code: "cache-minority",
  remedyText: "forceLeave",
  excuses: /^recovery: cache /,
  // An owner that has admitted replacements just before the verdicts keeps its majority.
  reporters: (run) => (hasLostMajority(run) ? run.nodes.filter(({ service }) => service?.missesOwnKey) : []),
  remedy: (run) => removeNamedOwners(run, "cache-minority"),
};

/** docs/guides/cache.md, "Partitions": the only survivor of five or more owners. */
const onlySurvivor: OperatorState = {
  code: "cache-isolated",
  remedyText: "forceLeave",
  excuses: /^recovery: cache rejects$/,
  reporters: (run) => (run.nodes.length === 1 && lostMachines(run).length >= 4 ? run.nodes : []),
  remedy: (run) => removeNamedOwners(run, "cache-isolated"),
};

export const operatorStates: readonly OperatorState[] = [
  lostKey,
  delayedJob,
  haltedRollout,
  lostMajority,
  onlySurvivor,
];

/** A violation for each process whose health lacks the state or its remedy. */
export function* missingReports(run: Context, state: OperatorState): Iterable<Violation> {
  for (const { name, api } of state.reporters(run)) {
    const { reasons } = api.health();
    if (!reasons.some(({ code, message }) => code === state.code && message.includes(state.remedyText)))
      yield { kind: `recovery: no report of ${state.code}`, text: `${name} has ${JSON.stringify(reasons)}` };
  }
}
