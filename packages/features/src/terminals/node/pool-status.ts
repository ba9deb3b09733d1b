/** The data of `hearsay status`: the node greets each member that may run, and explains the failures. */

import { answersGreetings, type Welcome } from "@hearsay/agent/health/greeting";
import { formatEndpoint } from "@hearsay/core";
import { isStarting } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import type { ApiHost } from "@hearsay/node/port/feature";
import type { MemberReport } from "../operations.ts";
import type { Greet, History } from "./history.ts";

/** Members that are asked at once. Higher values end sooner beside silent members, but take more file descriptors. */
const WIDTH = 64;

export async function poolStatus(host: ApiHost, history: History, greet: Greet): Promise<MemberReport[]> {
  const members = host.publicNode.members().filter(({ status }) => status !== "left");
  const answers = new Map<string, Welcome | undefined>();
  const unasked = members.filter((member) => mayRun(member) && answersGreetings(member.reservedTags));
  const askEach = async () => {
    for (let member = unasked.pop(); member; member = unasked.pop()) answers.set(member.name, await greet(member, {}));
  };
  const [earlier] = await Promise.all([history.failures(), ...Array.from({ length: WIDTH }, askEach)]);
  const reports = members.map((asked) => {
    // A silent member may have failed meanwhile.
    const { member = asked, summary = "" } = host.publicNode.why(asked.name) ?? {};
    const answer = answers.get(member.name);
    return reportOf(member, summary, healthOf(member, answer), answer);
  });
  const failed = earlier.map(({ member, summary }) => reportOf(member, summary, "not asked"));
  return [...reports, ...failed].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A failed member may be unhealthy, and ignore probes on purpose. */
function mayRun({ status, cause, replaced }: Member): boolean {
  return status === "alive" || (status === "failed" && !cause && !replaced);
}

function reportOf(member: Member, summary: string, health: MemberReport["health"], answer?: Welcome): MemberReport {
  const status = statusOf(member);
  const isAccused = member.status === "failed" || status === "suspect";
  const isSilent = status === "alive" && health === "no answer";
  return {
    name: member.name,
    address: formatEndpoint(member),
    status,
    ...(isAccused && { cause: causeOf(member, answer), summary }),
    ...(isSilent && { cause: "its process may be frozen, its event loop blocked, or its TCP port unreachable" }),
    ...(answer && { version: answer.version }),
    health,
    reasons: answer?.health?.reasons ?? [],
  };
}

function causeOf({ cause }: Member, answer: Welcome | undefined): string {
  if (cause) return `its process has ended: ${cause}`;
  if (answer) return "its process runs, but has not answered the probes";
  return "it has not responded: its process may be frozen, or its host down or unreachable";
}

function statusOf({ status, state, stopping, replaced, reservedTags }: Member): MemberReport["status"] {
  if (status === "failed") return replaced ? "replaced" : "failed";
  if (state === "suspect") return "suspect";
  if (status !== "alive" || stopping) return "leaving";
  return isStarting(reservedTags) ? "starting" : "alive";
}

function healthOf(member: Member, answer: Welcome | undefined): MemberReport["health"] {
  if (answer?.health) return answer.health.ready ? "ready" : answer.health.live ? "not ready" : "not live";
  if (answer) return "commands off";
  if (!mayRun(member)) return "not asked";
  return answersGreetings(member.reservedTags) ? "no answer" : "serf";
}
