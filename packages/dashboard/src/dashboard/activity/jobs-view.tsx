/** The scheduled jobs of the pool, with one member's runs. */
import type { Activity } from "@hearsay/agent/http/activity/schema";
import type { JSX } from "preact";
import { MemberLink, marked } from "../common/mark.tsx";
import { Table, troubleFirst } from "../common/table.tsx";
import { clipped, countText, KEY_LETTERS, short, timeText } from "../common/text.ts";

const dateText = (ms: number | undefined) => (ms === undefined ? "" : timeText(new Date(ms)));

type Status = NonNullable<Activity["features"]["schedule"]>[number];

export const troubleOfJob = (status: Status | undefined) =>
  status?.isStuck ? "stuck" : status?.isFailing === true && "failed";

export function Jobs({ features: { ring = [], schedule = [] } }: Pick<Activity, "features">): JSX.Element {
  const registered = ring.filter((row) => row.kind === "job");
  // A job has no status while it has no owner.
  const names = new Set([...registered, ...schedule].map(({ name }) => name));
  const statusOf = (name: string) => schedule.find((row) => row.name === name);
  return (
    <Table
      title="Jobs"
      head={["Job", "Owner", "Last success", "Last error", "Next tick", "#Runs here", "#Failures here"]}
      rows={troubleFirst([...names].sort(), (name) => troubleOfJob(statusOf(name)))}
      cells={(name) => {
        const here = registered.find((row) => row.name === name);
        const status = statusOf(name);
        const { owner = here?.owner, success, failure, nextTick } = status ?? {};
        return [
          marked(short(name, KEY_LETTERS), troubleOfJob(status)),
          owner === undefined ? "none" : <MemberLink name={owner} />,
          dateText(success?.endedAt),
          failure ? `${dateText(failure.endedAt)}: ${clipped(failure.message)}` : "",
          dateText(nextTick),
          here ? `${countText(here.runs)}${here.isRunning ? " (running)" : ""}` : "",
          here ? countText(here.failures) : "",
        ];
      }}
    />
  );
}
