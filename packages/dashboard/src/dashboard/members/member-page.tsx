/** One member: why it has its status, with the evidence of the failure detector as a time line, and its tags. */
import type { JSX } from "preact";
import type { Evidence, Explanation } from "../api/types.ts";
import { useDashboard } from "../common/dashboard.ts";
import { Status } from "../common/mark.tsx";
import { Pairs } from "../common/pairs.tsx";
import { activityAddress, rolloutAddress } from "../common/route.ts";
import { addressText, capitalised, clipped, inOwnZone, millisecondsText, short, timeText } from "../common/text.ts";
import { useCoordinates } from "../common/use-coordinates.ts";
import { usePolled } from "../common/use-polled.ts";
import { partialText, typedValueText, useStateKeys } from "../common/use-state-keys.ts";
import { healthOf } from "../map/colours.ts";
import { lookOf } from "../pool/look.ts";
import { troubleOf, useRollouts } from "../versions/rollout.ts";

const NO_EVIDENCE = "Nothing yet. Answered pings are recorded only while a member is in doubt.";

export function MemberPage({ name }: { readonly name: string }): JSX.Element {
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const member = pool.member(name);
  // A new event about the member: there is new evidence, too.
  const latest = pool.events.find(({ subject }) => subject === name)?.number;
  const why = usePolled<Explanation>(dashboard, `v1/members/${encodeURIComponent(name)}`, undefined, latest);
  const coordinates = useCoordinates(dashboard);
  const rttMs = coordinates?.find(({ member: owner }) => owner === name)?.rttMs;
  const roundTrip = rttMs === undefined ? "not measured" : `${millisecondsText(rttMs)} from ${short(pool.self)}`;
  const { entries: keys, answer, problem } = useStateKeys(dashboard, `?member=${encodeURIComponent(name)}`);
  return (
    <article class="member">
      <p>
        <a href="#members">← All members</a>
      </p>
      <h2>
        {short(name)} {member && <Status look={lookOf(member)} />}
      </h2>
      {why.problem !== undefined && <p class="problem">{why.problem}</p>}
      {why.answer && <p class="prose">{summaryText(why.answer)}</p>}
      {dashboard.isOfProgram && <a href={activityAddress(name)}>Activity of this member</a>}
      <RolloutTroubles name={name} />
      <div class="columns">
        <section aria-labelledby="evidence-title">
          <h3 id="evidence-title">Why: what {short(pool.self)} has observed</h3>
          {why.answer?.evidence.length ? (
            <TimeLine evidence={why.answer.evidence} />
          ) : (
            <p class="muted">{why.answer ? NO_EVIDENCE : "Not known."}</p>
          )}
        </section>
        {member && (
          <section aria-labelledby="facts-title">
            <h3 id="facts-title">Facts</h3>
            <Pairs
              pairs={[
                ...(short(name) === name ? [] : [["Name", name] as const]),
                ["Address", addressText(member)],
                ["Status since", timeText(new Date(member.since))],
                ["Failure detector", healthOf(member)],
                ["Round trip", name === pool.self ? "this member" : coordinates ? roundTrip : "not known"],
                ["Incarnation", member.incarnation],
                ["Program", member.capabilities === "" ? "Serf" : "Hearsay"],
              ]}
            />
            <h3>Tags</h3>
            {Object.keys(member.tags).length === 0 ? (
              <p class="muted">It has no tags.</p>
            ) : (
              <Pairs pairs={Object.entries(member.tags)} />
            )}
            <h3>State</h3>
            {answer?.next && <p class="note">{partialText(answer)}</p>}
            {!keys?.length ? (
              <p class="muted">{answer ? noKeysText(member.status) : `Not known: ${problem ?? "no answer yet"}.`}</p>
            ) : (
              <Pairs pairs={keys.map((entry) => [entry.key, typedValueText(entry)])} />
            )}
          </section>
        )}
      </div>
    </article>
  );
}

function summaryText({ summary, member, evidence }: Explanation): string {
  const instants = [...evidence.map(({ time }) => time), ...(member ? [member.since] : [])];
  return `${capitalised(inOwnZone(summary, instants))}.`;
}

function noKeysText(status: string): string {
  const hasDeparted = status === "failed" || status === "left";
  return hasDeparted ? "Its keys are hidden while it is not in the pool." : "It has no replicated keys.";
}

/** A member can answer probes while its version fails. */
function RolloutTroubles({ name }: { readonly name: string }): JSX.Element {
  const dashboard = useDashboard();
  const rollouts = useRollouts(dashboard, 3000, dashboard.can("s")).answer?.rollouts ?? [];
  return (
    <>
      {rollouts.map((rollout) => {
        const trouble = troubleOf(rollout, name);
        return (
          trouble !== undefined && (
            <p key={rollout.name} class="note failed">
              <a href={rolloutAddress(rollout.name)}>{`Roll-out ${rollout.name} ${short(rollout.version)}`}</a>
              {` on this member: ${clipped(trouble, 500)}`}
            </p>
          )
        );
      })}
    </>
  );
}

/** Evidence that speaks against the member, and for it. */
const AGAINST = /^(ping-unanswered|probe-failed|indirect-nack|stream-ping-failed|silent|refused|conflict)$/;
const SUSPICION = /^(suspected|confirmed)$/;
const FOR = /^(ack|indirect-ack|stream-ping-ack|refuted|alive|joined)$/;

function kindOf({ type }: Evidence): string {
  if (type === "dead") return "dead";
  return SUSPICION.test(type) ? "suspicion" : AGAINST.test(type) ? "against" : FOR.test(type) ? "for" : "neutral";
}

/** Each line has the time since the one before it. */
function TimeLine({ evidence }: { readonly evidence: readonly Evidence[] }): JSX.Element {
  return (
    <ol class="time-line">
      {evidence.map((item, i) => {
        const time = new Date(item.time);
        const before = evidence[i - 1];
        const later = before && time.getTime() - Date.parse(before.time);
        return (
          <li key={`${item.time} ${i}`} class={kindOf(item)}>
            <time dateTime={item.time}>
              {later === undefined || later > 60_000 ? timeText(time) : `+${stepText(later)}`}
            </time>
            <span>{item.text}</span>
          </li>
        );
      })}
    </ol>
  );
}

const stepText = (ms: number): string => (ms < 1000 ? `${ms} ms` : millisecondsText(ms));
