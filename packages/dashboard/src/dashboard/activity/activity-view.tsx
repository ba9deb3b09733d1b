/** The activity of one member: its channels, requests, Socket.IO servers, rate limits, caches, jobs and connections. */
import type { Activity } from "@hearsay/agent/http/activity/schema";
import { isLate, isSilent, isSlowReader, slowMsOf } from "@hearsay/agent/http/activity/warnings";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Polled } from "../api/poll.ts";
import { useDashboard } from "../common/dashboard.ts";
import { MemberLink, marked } from "../common/mark.tsx";
import { Pairs } from "../common/pairs.tsx";
import { Table, troubleFirst } from "../common/table.tsx";
import { bytesText, countText, KEY_LETTERS, millisecondsText, perSecond, short } from "../common/text.ts";
import { quantile } from "../flow/samples.ts";
import type { MemberHealth } from "./health.ts";
import { HealthTable } from "./health-view.tsx";
import { Jobs, troubleOfJob } from "./jobs-view.tsx";

/** Fewer misses in a minute do not mark a cache as cold. Lower values would mark caches that are merely idle. */
const COLD_MISSES = 20;

type Features = Activity["features"];
interface Figures {
  readonly features: Features;
  /** A count, with its rate since the previous reading: `1,200 (40/s)`. */
  rated(count: (features: Features) => number | undefined): string;
}

type Section = readonly [view: JSX.Element, hasTrouble?: boolean | undefined];

const named = <Row extends { name: string }>(rows: Row[] | undefined, { name }: Row) =>
  rows?.find((row) => row.name === name);
const shareText = (part: number, rest: number): string => `${countText(part)} of ${countText(part + rest)}`;
const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, number) => sum + number, 0);

/** `12 (slow-reader 10, not-kept 2)` */
function totalText(counts: Readonly<Record<string, number>>): string {
  const parts = Object.entries(counts).flatMap(([name, count]) => (count > 0 ? `${name} ${countText(count)}` : []));
  return parts.length === 0 ? "0" : `${countText(sumOf(Object.values(counts)))} (${parts.join(", ")})`;
}

/** @param name the member that the user has chosen */
export function ActivityView({
  name,
  activity,
  health,
}: {
  name: string | undefined;
  activity: Polled<Activity>;
  health: readonly MemberHealth[];
}): JSX.Element {
  const dashboard = useDashboard();
  const { self } = dashboard.pool;
  useEffect(() => dashboard.api.poll?.choose(name), [dashboard, name]);
  const member = name ?? self;
  const answer = member === self && activity.answer;
  const canAsk = dashboard.isOfProgram || member === self;
  const missing = canAsk
    ? `is not known: ${activity.problem ?? "no answer so far"}`
    : "is shown only on that member’s own dashboard";
  const caption = answer ? "is counted since its start, with current rates" : missing;
  const sections: Section[] = [
    [<HealthTable key="health" health={health} />],
    ...(answer ? sectionsOf(answer, activity.before ?? answer) : []),
  ];
  return (
    <>
      <p class="muted">{`The activity of ${short(member)} ${caption}.`}</p>
      {troubleFirst(sections, ([, hasTrouble]) => hasTrouble).map(([view]) => view)}
    </>
  );
}

function sectionsOf(now: Activity, before: Activity): Section[] {
  const { connections, features } = now;
  const rated: Figures["rated"] = (count) => {
    const total = count(features) ?? 0;
    const rate = (1000 * (total - (count(before.features) ?? Number.NaN))) / (now.atMs - before.atMs);
    return total > 0 && rate >= 0 ? `${countText(total)} (${perSecond(rate)})` : countText(total);
  };
  const figures = { features, rated };
  const { channels, requests, schedule, "socket-io": socketIo } = features;
  return [
    [<Jobs key="jobs" features={features} />, schedule?.some(troubleOfJob)],
    [<Caches key="caches" {...figures} />, cachesOf(features).some(isCold)],
    [<Channels key="channels" {...figures} />, channels?.subscribed.some(isSlowReader)],
    [<Requests key="requests" {...figures} />, requests?.handlers.some(slowMsOf) || requests?.awaited.some(isLate)],
    [<SocketIo key="socket-io" {...figures} />, socketIo?.links.some(isSilent)],
    [<RateLimits key="rate-limits" {...figures} />],
    [<Connections key="connections" connections={connections} />],
  ];
}

function Connections({ connections }: Pick<Activity, "connections">): JSX.Element {
  return (
    <section class="table" aria-label="Connections">
      <h2>Connections</h2>
      <Pairs
        pairs={[
          ["Open", countText(connections.open)],
          ["Broken", countText(connections.lost)],
          ["Sent", bytesText(connections.sentBytes)],
          ["Received", bytesText(connections.receivedBytes)],
          ["Queued", bytesText(connections.queuedBytes)],
        ]}
      />
    </section>
  );
}

function Channels({ features, rated }: Figures): JSX.Element {
  const { channels } = features;
  const isUsed = channels && sumOf([channels.published, channels.waiting, ...Object.values(channels.missed)]) > 0;
  return (
    <Table
      title="Channels"
      head={["Channel", "#Subscriptions", "#Delivered", "#Unread", "#Lost"]}
      rows={channels?.subscribed ?? []}
      none={isUsed ? "No subscription." : undefined}
      cells={(row) => [
        marked(short(row.name, KEY_LETTERS), isSlowReader(row) && "slow reader"),
        countText(row.subscriptions),
        rated((at) => (at === features ? row.delivered : named(at.channels?.subscribed, row)?.delivered)),
        ...[row.unread, row.missed].map(countText),
      ]}
    >
      {channels && (
        <p>
          {`Published: ${rated((at) => at.channels?.published)}. Waiting publishes: ${countText(channels.waiting)}. `}
          {`Lost in all channels: ${totalText(channels.missed)}.`}
          {channels.channels > channels.subscribed.length &&
            ` The ${channels.subscribed.length} slowest of ${countText(channels.channels)} channels:`}
        </p>
      )}
    </Table>
  );
}

function Requests({ features: { requests }, rated }: Figures): JSX.Element {
  const { handlers = [], awaited = [], limitsMs = [] } = requests ?? {};
  const hasAsked = requests && sumOf([requests.replies, ...Object.values(requests.errors)]) > 0;
  const timeText = (ms: number | undefined) => (ms === undefined || Number.isNaN(ms) ? "" : millisecondsText(ms));
  /** Names the bucket: an estimate within it could exceed the duration of the slowest call. The last bucket has no upper limit. */
  const slowestText = (ms: number | undefined) =>
    ms === undefined ? "" : `${ms === limitsMs.at(-1) ? "≥" : "≤"} ${timeText(limitsMs.find((limit) => limit >= ms))}`;
  return (
    <>
      <Table
        title="Request handlers"
        head={["Handler", "#Calls", "#Mean", "#99 %", "#Running", "#Oldest"]}
        rows={handlers.toSorted((a, b) => (slowMsOf(b) ?? 0) - (slowMsOf(a) ?? 0) || b.sumMs - a.sumMs)}
        cells={(row) => [
          marked(short(row.name, KEY_LETTERS), slowMsOf(row) !== undefined && "slow"),
          rated((at) => sumOf(named(at.requests?.handlers, row)?.counts ?? [])),
          timeText(row.sumMs / sumOf(row.counts)),
          slowestText(quantile(limitsMs, row.counts, 0.99)),
          countText(row.open),
          row.open > 0 ? timeText(row.oldestMs) : "",
        ]}
      />
      <Table
        title="Requests to members"
        head={["Member", "#Open", "#Oldest"]}
        rows={awaited.toSorted((a, b) => b.oldestMs - a.oldestMs)}
        none={hasAsked ? "No request awaits a reply." : undefined}
        cells={(row) => [
          marked(<MemberLink name={row.member} />, isLate(row) && "late"),
          countText(row.open),
          timeText(row.oldestMs),
        ]}
      >
        {requests && (
          <p>{`Replies, also to rate limits and caches: ${rated((at) => at.requests?.replies)}. Errors: ${totalText(requests.errors)}.`}</p>
        )}
      </Table>
    </>
  );
}

function SocketIo({ features: { "socket-io": socketIo }, rated }: Figures): JSX.Element {
  return (
    <Table
      title="Socket.IO"
      head={["Other server", "Key", "Link", "#Queued", "#Silent for"]}
      rows={socketIo?.links.toSorted((a, b) => b.silentMs - a.silentMs) ?? []}
      none={socketIo && "No link to another server."}
      cells={(row) => [
        marked(<MemberLink name={row.member} />, isSilent(row) && "silent"),
        short(row.key),
        row.state,
        bytesText(row.queuedBytes),
        isSilent(row) ? millisecondsText(row.silentMs) : "",
      ]}
    >
      {socketIo && (
        <p>
          {`Published: ${rated((at) => at["socket-io"]?.published)}. `}
          {`Received: ${rated((at) => at["socket-io"]?.delivered)}. Lost: ${totalText(socketIo.missed)}. `}
          {`Recoveries: ${shareText(socketIo.recoveries.recovered, socketIo.recoveries.failed)}.`}
        </p>
      )}
    </Table>
  );
}

function RateLimits({ features, rated }: Figures): JSX.Element {
  const limitsOf = ({ ring = [] }: Features) => ring.filter((row) => row.kind === "rate-limit");
  return (
    <Table
      title="Rate limits"
      head={["Stores", "#Hits", "#Without the owner", "#Keys", "#Evicted"]}
      rows={limitsOf(features)}
      cells={(row) => [
        "all",
        rated((at) => limitsOf(at)[0]?.hits),
        ...[row.fallbacks, row.keys, row.evicted].map(countText),
      ]}
    />
  );
}

const cachesOf = ({ ring = [] }: Features) =>
  ring.filter((row) => row.kind === "cache").map((row) => ({ ...row, reads: row.hits + row.misses }));
type CacheRow = ReturnType<typeof cachesOf>[number];

const isCold = ({ lastMinute }: CacheRow): boolean =>
  lastMinute.misses >= COLD_MISSES && lastMinute.misses > lastMinute.hits;

function hitRatioText({ lastMinute }: CacheRow): string {
  const reads = lastMinute.hits + lastMinute.misses;
  return reads > 0 ? `${Math.floor((100 * lastMinute.hits) / reads)} %` : "no reads";
}

function Caches({ features, rated }: Figures): JSX.Element {
  return (
    <Table
      title="Caches"
      head={["Cache", "#Reads", "#Hit ratio, last minute", "#Evicted", "#Size"]}
      rows={troubleFirst(cachesOf(features), isCold)}
      cells={(row) => [
        marked(short(row.name, KEY_LETTERS), isCold(row) && "cold"),
        rated((at) => named(cachesOf(at), row)?.reads),
        hitRatioText(row),
        countText(row.evictions),
        `${bytesText(row.bytes)} of ${bytesText(row.maxBytes)}`,
      ]}
    />
  );
}
