/** The staged roll-outs of the pool, and its published files. */
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { Mark } from "../common/mark.tsx";
import { rolloutAddress } from "../common/route.ts";
import { Table } from "../common/table.tsx";
import { bytesText, short, timeText } from "../common/text.ts";
import { usePolled } from "../common/use-polled.ts";
import { healthText, lookOfRollout, phaseText, useRollouts } from "./rollout.ts";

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

const EVERY_MS = 3000;

export function VersionsView(): JSX.Element {
  const dashboard = useDashboard();
  const rollouts = useRollouts(dashboard, EVERY_MS);
  const files = usePolled<{ readonly files: readonly PoolFile[] }>(
    dashboard,
    dashboard.isOfProgram ? undefined : "v1/files",
    EVERY_MS,
  );
  return (
    <>
      <Table
        title="Roll-outs"
        head={["Name", "Version", "State", "This stage"]}
        rows={rollouts.answer?.rollouts}
        problem={rollouts.problem}
        none="None. Give a new version to a few members first with “hearsay rollout start NAME VERSION”."
        cells={(rollout) => [
          <a key="name" href={rolloutAddress(rollout.name)}>
            {rollout.name}
          </a>,
          short(rollout.version),
          <>
            <Mark look={lookOfRollout(rollout)} /> {phaseText(rollout)}
          </>,
          healthText(rollout),
        ]}
      />
      {!dashboard.isOfProgram && (
        <Table
          title="Files"
          head={["Name", "Version", "Size", "Published", "On this agent"]}
          rows={files.answer?.files.toSorted((a, b) => (a.publishedAt < b.publishedAt ? 1 : -1))}
          problem={files.problem}
          none="None. Offer a file to all members with “hearsay publish FILE”."
          cells={(file) => [
            short(file.name),
            short(file.version),
            bytesText(file.size),
            `${timeText(new Date(file.publishedAt))} by ${short(file.publisher)}`,
            hereText(file),
          ]}
        />
      )}
    </>
  );
}

function hereText({ state, bytes, size }: PoolFile): string {
  if (state === "none" || state === "complete") return state === "none" ? "no" : state;
  return `${Math.floor((100 * bytes) / Math.max(1, size))} %, ${state === "paused" ? "stopped" : state}`;
}
