export { type Attempt, readAttempt, remembersAttempts } from "./attempt.ts";
export {
  addCounts,
  countDevices,
  type DeviceCount,
  type DeviceProblem,
  type Gateway,
  type GatewayCount,
  readGatewayCount,
  type VersionCount,
} from "./device-count.ts";
export {
  type DeviceOrder,
  type DeviceReport,
  decodeDeviceOrder,
  decodeDeviceReport,
  encodeDeviceOrder,
  encodeDeviceReport,
  isDeviceVersion,
  maxDeviceVersionBytes,
} from "./device-messages.ts";
export {
  afterCheck,
  afterFailure,
  afterInstalling,
  afterReading,
  afterWakeUp,
  type DeviceState,
  hasFailed,
  provenOrder,
  restoredState,
  versionToInstall,
  whileInstalling,
  withoutTarget,
} from "./device-part.ts";
export { DeviceReports, type KnownRollout, mostFrequent } from "./device-reports.ts";
export { type Finding, type Findings, findingsOf, joinFindings, readFindings } from "./findings.ts";
export { GateWatch, judge, type StageCount, type Verdict } from "./gate.ts";
export {
  countStage,
  fallbackOf,
  keyPrefix,
  neededVersions,
  type Participant,
  type Report,
  readReport,
  targetOf,
  wantedVersion,
} from "./member.ts";
export {
  applyTimeoutOf,
  type Gate,
  isStages,
  type Marks,
  maxRevoked,
  type Plan,
  phaseOf,
  type RolloutPhase,
  readPlan,
  type Signature,
  versionProblem,
} from "./plan.ts";
export { shareOf } from "./share.ts";
export {
  byOperator,
  bytesToSign,
  type Command,
  type Operators,
  obeyedRollout,
  readCommands,
  readSignedRollout,
  type SignedRollout,
} from "./signed.ts";
export { cutoffOf, cutoffOver } from "./stage.ts";
