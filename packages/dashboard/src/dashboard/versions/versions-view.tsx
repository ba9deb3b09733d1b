/** The staged roll-outs of the pool, and its published files. */
import "./versions.css";
import type { ComponentChildren, JSX } from "preact";
import { type Dashboard, useDashboard } from "../common/dashboard.ts";
import { Mark } from "../common/mark.tsx";
import { bytesText, countText, plural, timeText } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import type { Look } from "../pool/look.ts";

interface VersionCount {
  readonly version: string;
  readonly members: number;
  readonly healthy: number;
}

/** A roll-out of `GET /v1/rollouts`. */
interface Rollout {
  readonly name: string;
  readonly version: string;
  readonly phase: "running" | "paused" | "complete" | "stopped" | "back";
  readonly reason?: string;
  readonly stages: readonly number[];
  readonly stage: number;
  readonly versions: readonly VersionCount[];
  readonly problems: readonly { readonly member: string; readonly problem: string }[];
}

/** A file of `GET /v1/files`. */
interface PoolFile {
  readonly name: string;
  readonly version: string;
  readonly size: number;
  readonly publishedAt: string;
  readonly publisher: string;
  readonly state: "none" | "fetching" | "paused" | "complete";
  readonly bytes: number;
}

const everyMs = 3000;
/** The latest files. `hearsay files` lists all. */
const shownFiles = 100;
const shownProblems = 5;

const START_ROLLOUT =
  "None. A roll-out gives a new version to a few members first, then to the others: hearsay rollout start NAME VERSION";
const PUBLISH_FILE = "None. A published file can be fetched by all members: hearsay publish FILE";

export function VersionsView(): JSX.Element {
  const dashboard = useDashboard();
  return (
    <div class="versions">
      <Rollouts dashboard={dashboard} />
      <Files dashboard={dashboard} />
    </div>
  );
}

function Rollouts({ dashboard }: { readonly dashboard: Dashboard }): JSX.Element {
  const rollouts = usePolled<{ readonly rollouts: readonly Rollout[] }>(dashboard, "v1/rollouts", everyMs)?.rollouts;
  return (
    <Section
      title="Roll-outs"
      hint={START_ROLLOUT}
      head={["Name", "Version", "Members with it", "State", "Health"]}
      rows={rollouts}
    >
      {rollouts?.map((rollout) => (
        <RolloutRow key={rollout.name} rollout={rollout} />
      ))}
    </Section>
  );
}

const looks: Readonly<Record<Rollout["phase"], Look>> = {
  running: "alive",
  paused: "leaving",
  complete: "alive",
  stopped: "left",
  back: "failed",
};

function RolloutRow({ rollout }: { readonly rollout: Rollout }): JSX.Element {
  const { name, version, phase, reason, stage, stages, versions, problems } = rollout;
  const all = versions.reduce((sum, { members }) => sum + members, 0);
  const own = versions.find((one) => one.version === version) ?? { members: 0, healthy: 0 };
  const phaseText = phase === "back" ? "taken back" : phase;
  const place = phase === "complete" ? "" : `, stage ${Math.max(stage, 1)} of ${stages.length}`;
  return (
    <tr>
      <th scope="row">{name}</th>
      <td>{version}</td>
      <td>
        <Progress part={own.members} whole={all} text={`${countText(own.members)} of ${countText(all)}`} />
      </td>
      <td>
        <Mark look={looks[phase]} /> {phaseText}
        {place}
        {reason !== undefined && <span class="muted">: {reason}</span>}
      </td>
      <td>
        {countText(own.healthy)} healthy
        {problems.length > 0 && (
          <ul>
            {problems.slice(0, shownProblems).map(({ member, problem }) => (
              <li key={member}>
                <Mark look="failed" /> {member}: {problem}
              </li>
            ))}
            {problems.length > shownProblems && <li>{plural(problems.length - shownProblems, "further member")}</li>}
          </ul>
        )}
      </td>
    </tr>
  );
}

function Files({ dashboard }: { readonly dashboard: Dashboard }): JSX.Element {
  const files = usePolled<{ readonly files: readonly PoolFile[] }>(dashboard, "v1/files", everyMs)?.files;
  const latest = files?.toSorted((a, b) => (a.publishedAt < b.publishedAt ? 1 : -1)).slice(0, shownFiles);
  return (
    <Section
      title="Files"
      hint={PUBLISH_FILE}
      head={["Name", "Version", "Size", "Published", "On this agent"]}
      rows={latest}
    >
      {latest?.map((file) => (
        <tr key={`${file.name}\n${file.version}`}>
          <th scope="row">{file.name}</th>
          <td>{file.version}</td>
          <td>{bytesText(file.size)}</td>
          <td>
            {timeText(new Date(file.publishedAt))} <span class="muted">by {file.publisher}</span>
          </td>
          <td>
            <Here file={file} />
          </td>
        </tr>
      ))}
    </Section>
  );
}

function Here({ file: { state, bytes, size } }: { readonly file: PoolFile }): JSX.Element {
  if (state === "none") return <span class="muted">no</span>;
  if (state === "complete") return <>complete</>;
  const share = `${Math.floor((100 * bytes) / Math.max(1, size))} %`;
  return <Progress part={bytes} whole={size} text={state === "paused" ? `${share}, stopped` : share} />;
}

interface ProgressProps {
  readonly part: number;
  readonly whole: number;
  readonly text: string;
}

function Progress({ part, whole, text }: ProgressProps): JSX.Element {
  return (
    <span class="progress">
      <progress value={part} max={Math.max(1, whole)} aria-hidden="true" /> {text}
    </span>
  );
}

interface SectionProps {
  readonly title: string;
  /** Shown while there are no rows. */
  readonly hint: string;
  readonly head: readonly string[];
  /** Undefined until the agent has answered. */
  readonly rows: readonly unknown[] | undefined;
  readonly children: ComponentChildren;
}

function Section({ title, hint, head, rows, children }: SectionProps): JSX.Element {
  const id = `${title.toLowerCase()}-title`;
  return (
    <section aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      {rows === undefined || rows.length === 0 ? (
        <p class="muted">{rows === undefined ? "Not known yet." : hint}</p>
      ) : (
        <div class="wide">
          <table>
            <thead>
              <tr>
                {head.map((text) => (
                  <th key={text} scope="col">
                    {text}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>{children}</tbody>
          </table>
        </div>
      )}
    </section>
  );
}
