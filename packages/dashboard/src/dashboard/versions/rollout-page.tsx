/** One roll-out: its stages, the members by version and health, the members that hold it up, and the commands of an operator. */
import "./versions.css";
import type { JSX } from "preact";
import { Confirmed } from "../actions/action-form.tsx";
import { refusal } from "../api/client.ts";
import { useDashboard } from "../common/dashboard.ts";
import { Mark, MemberLink, Status } from "../common/mark.tsx";
import { rolloutAddress } from "../common/route.ts";
import { Table } from "../common/table.tsx";
import { ageText, clipped, countText, short, timeText } from "../common/text.ts";
import {
  backText,
  type Findings,
  HEALTHS,
  hasTrouble,
  healthText,
  lookOfRollout,
  phaseText,
  type Rollout,
  STATE_LOOKS,
  shareText,
  stageCounts,
  useRollouts,
  versionCounts,
} from "./rollout.ts";

/** The commands, with the phases in which the agent accepts each. */
const CHANGES = [
  ["pause", "Pause", /running/, "No further member gets the version until the roll-out is resumed."],
  ["resume", "Resume", /paused/, "The roll-out continues in the stage that it has reached."],
  [
    "stop",
    "Stop",
    /running|paused|complete/,
    "The roll-out ends permanently. Members keep the version that they have.",
  ],
  [
    "back",
    "Roll back",
    /running|paused|complete|stopped/,
    "The roll-out ends permanently. All members return to their old version.",
  ],
] as const;

export function RolloutPage({ name }: { readonly name: string }): JSX.Element {
  const { answer, problem } = useRollouts(useDashboard(), 1000);
  const rollout = answer?.rollouts.find((one) => one.name === name);
  return (
    <article class="member">
      <p>
        <a href="#versions">← All versions</a>
      </p>
      {problem !== undefined && <p class="problem">Not known: {problem}</p>}
      {answer && !rollout && <p class="problem">There is no roll-out of {short(name)}.</p>}
      {/* A roll-out that replaces this one closes its dialogs. */}
      {rollout && <Details key={`${name} ${rollout.time}`} rollout={rollout} />}
    </article>
  );
}

function Details({ rollout }: { readonly rollout: Rollout }): JSX.Element {
  const { api, obstacle } = useDashboard();
  const { name, version, from, phase, stages, atLeast, aggregate, findings, causes, warnings = [] } = rollout;
  const title = `${name} ${short(version)}`;
  const present = Math.max(rollout.stage, 1) - 1;
  const gate = [
    `${shareText(rollout.healthy)} healthy for ${ageText(rollout.forMs)}`,
    atLeast > 1 && `at least ${atLeast} members`,
    aggregate && `${aggregate.name} at most ${aggregate.most}`,
  ];
  const isLearning = phase === "running" && rollout.devices?.isLearning;
  /** The agent changes the present roll-out of a name. The page may show an earlier one, for example after it was hidden. */
  const send = async (change: string) => {
    const { rollouts } = await api.json<{ rollouts: Rollout[] }>("v1/rollouts");
    if (!rollouts.some((one) => one.name === name && one.time === rollout.time))
      throw refusal(`another roll-out has replaced ${title}`);
    return api.json<undefined>(`v1/rollouts/${encodeURIComponent(name)}`, { method: "POST", body: { change } });
  };
  return (
    <>
      <div class="rollout-head" tabIndex={-1}>
        <div>
          <h2>{title}</h2>
          <p>
            <Mark look={lookOfRollout(rollout)} /> <strong>{phaseText(rollout)}</strong>; {healthText(rollout)}
          </p>
        </div>
        <div class="changes">
          {CHANGES.filter(([, , phases]) => phases.test(phase)).map(([change, verb, , consequence]) => (
            <div key={change}>
              <Confirmed
                title={`${verb} ${name} ${rollout.time} ${phase}`}
                verb={verb}
                consequence={() => `${title}: ${consequence}`}
                run={() => send(change)}
              />
            </div>
          ))}
        </div>
      </div>
      {[
        ...warnings,
        ...(isLearning ? ["The gateways have changed, so the table of versions may lack devices."] : []),
      ].map((text) => (
        <p key={text} class="note">
          {text}
        </p>
      ))}
      <ol class="stages" aria-label="Stages">
        {stages.map((share, i) => (
          <li key={i} aria-current={i === present ? "step" : undefined}>
            <strong>{`Stage ${i + 1}: ${shareText(share)}`}</strong>
            {i === present && phase !== "back" ? (
              <StageBar rollout={rollout} />
            ) : (
              <span class="muted">{i === present ? backText(rollout) : i < present ? "passed" : "not begun"}</span>
            )}
          </li>
        ))}
      </ol>
      <p class="muted small">
        {`Started at ${timeText(new Date(rollout.time))}${from ? `, from version ${short(from)}` : ""}. `}
        {`A stage passes with ${gate.filter(Boolean).join(", ")}. ${obstacle ?? ""}`}
      </p>
      <div class="columns">
        <div>
          <FindingsTable title="Need attention now" findings={findings} />
          {causes && causes.count > 0 && (
            <FindingsTable title={phase === "back" ? "At the rollback" : "At the stop"} findings={causes} />
          )}
        </div>
        <Table
          title="By version"
          head={["Version", "#Number", "#Healthy"]}
          rows={versionCounts(rollout)}
          none="No members are taking part."
          cells={(row) => [
            `${short(row.version)}${row.kind === "devices" ? " (devices)" : ""}`,
            countText(row.count),
            countText(row.healthy),
          ]}
        >
          {rollout.members.failed > 0 && <p class="muted small">Failed members are counted by their last report.</p>}
        </Table>
      </div>
    </>
  );
}

function StageBar({ rollout }: { readonly rollout: Rollout }): JSX.Element {
  const counts = stageCounts(rollout);
  const healths = HEALTHS.filter((health) => counts[health] > 0);
  return (
    <>
      <span class="stage-bar">
        {healths.map((health) => (
          <span key={health} class={STATE_LOOKS[health]} style={{ flexGrow: counts[health] }} />
        ))}
      </span>
      {healthText(rollout)}
    </>
  );
}

function FindingsTable({ title, findings }: { title: string; findings: Findings | undefined }): JSX.Element {
  return (
    <Table
      title={title}
      head={["Name", "State", "Reason"]}
      rows={findings?.first}
      none="No members or devices."
      cells={({ name, isDevice, state, text }) => [
        isDevice ? `${short(name)} (device)` : <MemberLink key="name" name={name} />,
        <Status key="state" look={STATE_LOOKS[state]} word={state} />,
        clipped(text, 500),
      ]}
    >
      {findings && findings.count > findings.first.length && (
        <p class="muted">{`The ${findings.first.length} most serious of ${countText(findings.count)}:`}</p>
      )}
    </Table>
  );
}

/** Names the roll-outs that have trouble, above the other views: all members can be alive while a version fails. */
export function RolloutAlerts(): JSX.Element | null {
  const dashboard = useDashboard();
  const { answer, problem } = useRollouts(dashboard, 5000, dashboard.can("s"));
  const troubled = answer?.rollouts.filter(hasTrouble) ?? [];
  if (dashboard.link.state.type !== "live" || (troubled.length === 0 && problem === undefined)) return null;
  return (
    <section class="note failed" aria-label="Roll-outs with trouble">
      {problem !== undefined && <p>The state of the roll-outs is not known: {problem}</p>}
      {troubled.map((one) => (
        <p key={one.name}>
          <a href={rolloutAddress(one.name)}>{`Roll-out ${one.name} ${short(one.version)}`}</a>{" "}
          {`is ${phaseText(one)}; ${healthText(one)}`}
        </p>
      ))}
    </section>
  );
}
