/** The replicated records of roll-outs: plans and marks in reserved shared keys, and each member's report among its own keys. */

import { filePrefix, rolloutPrefix } from "@hearsay/features/state/node/reserved-keys";
import type { StatePort, StoredShared } from "@hearsay/features/state/node/state-port";
import { decodeValue, encodeValue } from "@hearsay/features/state/node/value-codec";
import { revisionOf } from "@hearsay/mesh/capabilities";
import { finish, hashText } from "@hearsay/mesh/hash";
import type { Member } from "@hearsay/node/api/api";
import { type Attempt, maxAttemptKeys, readAttempt } from "../protocol/attempt.ts";
import { type Gateway, type GatewayCount, readGatewayCount } from "../protocol/device-count.ts";
import { type Findings, readFindings } from "../protocol/findings.ts";
import { neededVersions, type Participant, type Report, readReport } from "../protocol/member.ts";
import { type Plan, readPlan, type Signature } from "../protocol/plan.ts";
import { type Command, readCommands, type SignedRollout } from "../protocol/signed.ts";
import { isRolloutName } from "./option-checks.ts";

type Mark = "complete" | "paused" | "stopped" | "back" | "begun" | "causes" | `stage-${number}` | `signed-${Command}`;

type KnownMember = Pick<Member, "name" | "status"> & Partial<Pick<Member, "reservedTags">>;

export interface Records {
  /** An id for a roll-out that this node starts now. */
  newId(): string;
  /** Wall-clock ms. */
  now(): number;
  /** The public keys whose plans and commands count. Undefined: any member may command. */
  operators(): readonly string[] | undefined;
  /** Resolves when a restart cannot undo the roll-outs that this node obeys. */
  saved(): Promise<void>;
  /** The latest roll-out of a name. Undefined if no valid plan is known. */
  rollout(name: string): SignedRollout | undefined;
  /** A plan with the marks that the pool has for it. */
  marked(name: string, plan: Plan): SignedRollout;
  startOf(name: string, plan: Plan): Date;
  /** The findings at the moment of a stop or rollback. */
  causes(name: string, plan: Plan): Findings | undefined;
  /** Keeps the findings other than pending ones, unless a member has done so. Never rejects: the end of a roll-out matters more. */
  noteCauses(name: string, plan: Plan, findings: Findings): Promise<void>;
  /** Whether a device has begun to install the version. It may have broken the device. */
  hasBegun(name: string, plan: Plan): boolean;
  names(): string[];
  /** Whether a file with the name of the roll-out was published with this version. */
  hasFile(name: string, version: string): boolean;
  /** The same for any version. */
  hasFiles(name: string): boolean;
  /** Names of the members of revision 1. */
  oldMembers(): string[];
  /** Whether a member may still apply this version in the latest roll-out of the name, so that its file has to be kept. */
  needs(name: string, version: string): boolean;
  participants(name: string): Participant[];
  /** Members that count devices. */
  gateways(): Gateway[];
  /** Whether this node reaches more than half of the members, so that it is not on the smaller side of a partition. */
  reachesMost(): boolean;
  writePlan(name: string, plan: Plan, signal: AbortSignal | undefined): Promise<void>;
  mark(
    name: string,
    plan: Plan,
    mark: Mark,
    value: boolean | number | string | Signature,
    signal?: AbortSignal,
  ): Promise<void>;
  /** Removes the marks of all roll-outs of this name but these. */
  forget(name: string, kept: readonly string[]): Promise<void>;
  /** This member's last attempt to apply a version in this roll-out. Also of an earlier process. */
  attempt(name: string, plan: Plan): Attempt | undefined;
  writeAttempt(name: string, plan: Plan, attempt: Attempt): Promise<void>;
  /** Undefined removes this node's report. */
  report(name: string, report: Report | undefined): Promise<void>;
  /** The same for what this node knows about devices. */
  reportDevices(count: GatewayCount | undefined): Promise<void>;
}

/** @param wide the shared keys of all zones, which may have published files */
export function recordsOf(port: StatePort, members: () => readonly KnownMember[], wide?: StatePort): Records {
  const markKey = (name: string, id: string, mark: string) => `${rolloutPrefix}${name}/${id}/${mark}`;
  const attemptKey = (name: string, plan: Plan) =>
    markKey(name, plan.id, attemptPrefix + finish(hashText(port.name)).toString(36));
  const read = (stored: Pick<StoredShared, "value"> | undefined) => stored && decodeValue(stored.value);
  const write = (key: string, value: unknown, signal?: AbortSignal) =>
    port.setShared(key, encodeValue(value, port.maxValueBytes), undefined, signal);
  const ownValues = <T>(key: string, readValue: (value: unknown) => T | undefined) =>
    members().flatMap(({ name, status }) => {
      const isKnown = status === "alive" || status === "failed";
      const stored = isKnown ? port.get(name, key) : undefined;
      const value = stored && readValue(decodeValue(stored));
      return value === undefined ? [] : [{ name, isReachable: status === "alive", value }];
    });
  const writeOwn = async (key: string, value: object | undefined) => {
    if (value) await port.set(key, encodeValue(value, port.maxValueBytes), undefined, undefined);
    else await port.delete(key, undefined);
  };
  const records: Records = {
    // Of two starts by one node, the second one is refused while the first one runs.
    newId: () => `${port.date().getTime().toString(36)}-${finish(hashText(port.name)).toString(36)}`,

    now: () => port.date().getTime(),
    operators: () => undefined,
    saved: () => Promise.resolve(),

    rollout(name) {
      const plan = readPlan(read(port.getShared(rolloutPrefix + name)));
      return plan && records.marked(name, plan);
    },

    marked(name, plan) {
      const stored = (mark: Mark) => port.getShared(markKey(name, plan.id, mark));
      const value = (mark: Mark) => read(stored(mark));
      const cutoffs = plan.stages.map((_, stage) => value(`stage-${stage}`));
      // The marks may arrive in any order. A later stage proves the earlier ones.
      const stage = cutoffs.findLastIndex((cutoff) => typeof cutoff === "number");
      const [stopped, takenBack] = [value("stopped"), value("back")].map(reasonOf);
      const marks = {
        stage,
        cutoff: stage < 0 ? 0 : Number(cutoffs[stage]),
        isComplete: value("complete") === true,
        isPaused: value("paused") === true,
        ...(stopped === undefined ? {} : { stopped }),
        ...(takenBack === undefined ? {} : { takenBack }),
      };
      const isCompleteFirst =
        marks.isComplete && stored("complete")!.ms < (stored("back")?.ms ?? Number.POSITIVE_INFINITY);
      return { plan, marks, commands: readCommands((command) => value(`signed-${command}`)), isCompleteFirst };
    },

    startOf: (name) => new Date(port.getShared(rolloutPrefix + name)?.ms ?? 0),

    causes: (name, plan) => readFindings(read(port.getShared(markKey(name, plan.id, "causes")))),

    async noteCauses(name, plan, { count, first }) {
      const causes = first.filter(({ state }) => state !== "pending" && state !== "warning");
      if (causes.length === 0 || records.causes(name, plan)) return;
      // The list begins with the most serious findings, so it has all causes if it has other findings, too.
      const value = { count: causes.length < first.length ? causes.length : count, first: causes };
      try {
        await write(markKey(name, plan.id, "causes"), value);
      } catch {
        // A full map, or a node that has left.
      }
    },

    hasBegun: (name, plan) => read(port.getShared(markKey(name, plan.id, "begun"))) === true,

    names: () =>
      Array.from(port.sharedEntries(), ({ key }) => key)
        .filter((key) => key.startsWith(rolloutPrefix))
        .map((key) => key.slice(rolloutPrefix.length))
        .filter(isRolloutName)
        .sort(),

    hasFile(name, version) {
      const key = `${filePrefix}${name}\0${version}`;
      return (port.getShared(key) ?? wide?.getShared(key)) !== undefined;
    },

    hasFiles: (name) =>
      [...port.sharedEntries(), ...(wide?.sharedEntries() ?? [])].some(
        ({ key }) => key.startsWith(`${filePrefix}${name}\0`) && !key.endsWith("\0withdrawn"),
      ),

    oldMembers: () => members().flatMap(({ name, reservedTags = {} }) => (revisionOf(reservedTags) === 1 ? name : [])),

    needs(name, version) {
      const rollout = records.rollout(name);
      const own = port.get(port.name, reportKey(name));
      const report = own && readReport(decodeValue(own));
      return rollout !== undefined && neededVersions(rollout.plan, rollout.marks, report).has(version);
    },

    participants: (name) =>
      ownValues(reportKey(name), readReport).map(({ value, ...who }) => ({ ...who, report: value })),
    gateways: () => ownValues(devicesKey, readGatewayCount).map(({ value, ...who }) => ({ ...who, count: value })),

    reachesMost() {
      let lead = 0;
      for (const { status } of members()) lead += status === "alive" ? 1 : status === "failed" ? -1 : 0;
      return lead > 0;
    },

    writePlan: (name, plan, signal) => write(rolloutPrefix + name, plan, signal),
    mark: (name, plan, mark, value, signal) => write(markKey(name, plan.id, mark), value, signal),

    async forget(name, kept) {
      const prefix = `${rolloutPrefix}${name}/`;
      const keys = Array.from(port.sharedEntries(), ({ key }) => key);
      for (const key of keys) {
        const isOld = key.startsWith(prefix) && !kept.includes(key.slice(prefix.length).split("/")[0]!);
        if (isOld) await port.deleteShared(key, undefined);
      }
    },

    attempt: (name, plan) => readAttempt(read(port.getShared(attemptKey(name, plan)))),
    async writeAttempt(name, plan, attempt) {
      const key = attemptKey(name, plan);
      const prefix = markKey(name, plan.id, attemptPrefix);
      const count = () => [...port.sharedEntries()].filter((entry) => entry.key.startsWith(prefix)).length;
      if (port.getShared(key) || count() < maxAttemptKeys) await write(key, attempt);
    },

    report: (name, report) => writeOwn(reportKey(name), report),
    reportDevices: (count) => writeOwn(devicesKey, count),
  };
  return records;
}

/** Any member can write a mark, with any value. */
const reasonOf = (value: unknown) =>
  value === undefined ? undefined : typeof value === "string" ? value.slice(0, 300) : "";

const attemptPrefix = "attempt-";

/** Whether a change of this shared key can change what members should do. */
export const isDecision = (key: string): boolean => !key.includes(`/${attemptPrefix}`) && !key.endsWith("/causes");

/** Own keys of a member. Programs can read them, too. */
const reportKey = (name: string) => `rollout/${name}`;
const devicesKey = "rollout/*/devices";
