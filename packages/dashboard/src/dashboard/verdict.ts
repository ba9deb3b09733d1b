/** The sentence at the top of the page: whether the pool is well, and otherwise what is wrong. */
import type { MemberHealth } from "./activity/health.ts";
import type { Member } from "./api/types.ts";
import { addressText, ageText, countText, plural, short } from "./common/text.ts";
import type { LinkState } from "./pool/link.ts";
import { type Look, lookOf } from "./pool/look.ts";
import type { Pool } from "./pool/pool.ts";

interface Verdict {
  readonly look: Look | "unknown";
  readonly headline: string;
  readonly detail: string;
}

/** @param now by the agent's clock */
export function verdictOf(pool: Pool, link: LinkState, now: number, isOfProgram = false): Verdict {
  if (link.type === "lost") return lost(link, isOfProgram ? "the program" : pool.self);
  if (link.type !== "live" || pool.members.length === 0)
    return { look: "unknown", headline: `Connecting to the ${isOfProgram ? "program" : "agent"} …`, detail: "" };
  return withFlapping(ofMembers(pool, now, isOfProgram), pool);
}

/** The headline names flapping members, also beside a failure or a suspicion. */
function withFlapping(verdict: Verdict, pool: Pool): Verdict {
  const { flapping, failed, suspect } = pool.count();
  if (flapping === 0) return verdict;
  // The count of failed members omits these, and a crash loop may have ended with the process down.
  const down = pool.members.filter((member) => lookOf(member) === "flapping" && member.status === "failed").length;
  const outage = down === 0 ? "" : ` (${down === flapping ? "" : `${countText(down)} `}currently down)`;
  const headline = `${namesOf(pool.members, "flapping").text} ${flapping === 1 ? "is" : "are"} flapping${outage}`;
  if (failed + suspect > 0) return { ...verdict, headline: `${verdict.headline}; ${headline}` };
  const detail = "A flapping member keeps failing and rejoining. Check it for a crash loop or an unstable link.";
  return { look: "flapping", headline, detail };
}

function ofMembers(pool: Pool, now: number, isOfProgram: boolean): Verdict {
  const { alive, failed, suspect, leaving, gone } = pool.count();
  const all = pool.size;
  if (failed > 0) {
    const isOne = failed === 1 ? "has" : "have";
    return {
      look: "failed",
      headline: `${countText(failed)} of ${plural(all, "member")} ${isOne} failed`,
      detail: latest(pool.members, "failed", now),
    };
  }
  if (suspect > 0) {
    const detail = `${namesOf(pool.members, "suspect").text}. A suspected member has a few seconds to refute the suspicion.`;
    return { look: "suspect", headline: `${plural(suspect, "member")} may have failed`, detail };
  }
  if (leaving > 0) {
    const headline = `${countText(alive)} of ${plural(all, "member")} ${alive === 1 ? "is" : "are"} alive`;
    return { look: "leaving", headline, detail: `Leaving: ${namesOf(pool.members, "leaving").text}.` };
  }
  if (all === 1) {
    const address = addressText(pool.members.find(({ status }) => status === "alive")!);
    const detail = `Add a member with: ${isOfProgram ? `seeds: ["${address}"]` : `hearsay agent -retry-join=${address}`}`;
    return { look: "alive", headline: `${short(pool.self)} is alone in its pool`, detail };
  }
  const detail = `None ${gone > 0 ? "is missing" : "has failed"}, none is suspected.`;
  return { look: "alive", headline: `All ${countText(all)} members are alive`, detail };
}

/** A pool of live members is well only if each member has reported so. */
export function withHealth(verdict: Verdict, health: readonly MemberHealth[]): Verdict {
  if (verdict.look !== "alive") return verdict;
  const troubled = health.filter(({ warnings }) => warnings.length > 0).length;
  const unknown = health.filter(({ latenessMs }) => latenessMs === undefined).length;
  const detail = unknown > 0 ? `The health of ${plural(unknown, "member")} is not known.` : verdict.detail;
  if (troubled === 0) return { ...verdict, look: unknown > 0 ? "unknown" : "alive", detail };
  const share = `${countText(troubled)} of ${plural(health.length, "member")}`;
  return { look: "suspect", headline: `${share} ${troubled === 1 ? "needs" : "need"} attention`, detail };
}

function lost({ since, problem }: Extract<LinkState, { type: "lost" }>, self: string): Verdict {
  const age = ageText(Date.now() - since.getTime());
  return {
    look: "unknown",
    headline: `No connection to ${short(self) || "the agent"}`,
    detail: `Disconnected for ${age}: ${problem}. This page reconnects automatically; until then it shows the last known members.`,
  };
}

/** The names of the latest members with this look, and the age of the newest. */
function latest(members: readonly Member[], look: Look, now: number): string {
  const { text, newest, count } = namesOf(members, look);
  return `${text}; ${count > 1 ? "the latest " : ""}${ageText(now - Date.parse(newest))} ago`;
}

const MOST_NAMES = 3;

/** Up to three names, latest first. */
function namesOf(members: readonly Member[], look: Look) {
  // Times in ISO 8601 have the order of their texts.
  const all = members
    .filter((member) => lookOf(member) === look)
    .sort((a, b) => (a.since > b.since ? -1 : +(a.since < b.since)));
  const top = all.slice(0, MOST_NAMES);
  const count = all.length;
  const more = count > MOST_NAMES ? ` and ${countText(count - MOST_NAMES)} more` : "";
  return { text: `${top.map(({ name }) => short(name)).join(", ")}${more}`, newest: top[0]!.since, count };
}
