/** The work of one member: its channels, requests, Socket.IO servers, rate limits, caches, jobs and connections. */
import type { Activity } from "@hearsay/agent/http/activity/schema";
import { isLate, isSilent, isSlowReader, slowMsOf } from "@hearsay/agent/http/activity/warnings";
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Polled } from "../api/poll.ts";
import { useDashboard } from "../common/dashboard.ts";
import { MemberLink, marked } from "../common/mark.tsx";
import { Pairs } from "../common/pairs.tsx";
import { Table } from "../common/table.tsx";
import { bytesText, countText, millisecondsText, perSecond, short } from "../common/text.ts";
import { quantile } from "../flow/samples.ts";
import { healthOf } from "./health.ts";
import { HealthTable } from "./health-view.tsx";
import { Jobs } from "./jobs-view.tsx";

const NAME_LETTERS = 64;

type Features = Activity["features"];
interface Figures {
  readonly features: Features;
  /** A count, with its rate since the previous reading: `1,200 (40/s)`. */
  rated(count: (features: Features) => number | undefined): string;
}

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
}: {
  name: string | undefined;
  activity: Polled<Activity>;
}): JSX.Element {
  const dashboard = useDashboard();
  const { self } = dashboard.pool;
  useEffect(() => dashboard.api.poll?.choose(name), [dashboard, name]);
  const member = name ?? self;
  const answer = member === self && activity.answer;
  const caption = answer ? "is counted since its start, with the present rates" : "is not known: no answer so far";
  return (
    <>
      <HealthTable health={healthOf(dashboard, activity)} />
      <p class="muted">{`The work of ${short(member)} ${caption}.`}</p>
      {answer && <Work now={answer} before={activity.before ?? answer} />}
    </>
  );
}

function Work({ now, before }: { readonly now: Activity; readonly before: Activity }): JSX.Element {
  const { connections, features } = now;
  const rated: Figures["rated"] = (count) => {
    const total = count(features) ?? 0;
    const rate = (1000 * (total - (count(before.features) ?? Number.NaN))) / (now.atMs - before.atMs);
    return total > 0 && rate >= 0 ? `${countText(total)} (${perSecond(rate)})` : countText(total);
  };
  return (
    <>
      <Channels features={features} rated={rated} />
      <Requests features={features} rated={rated} />
      <SocketIo features={features} rated={rated} />
      <Owned features={features} rated={rated} />
      <Jobs features={features} />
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
    </>
  );
}

function Channels({ features, rated }: Figures): JSX.Element {
  const { channels } = features;
  return (
    <Table
      title="Channels"
      head={["Channel", "#Subscriptions", "#Delivered", "#Unread", "#Lost"]}
      rows={channels?.subscribed ?? []}
      none="No subscription."
      cells={(row) => [
        marked(short(row.name, NAME_LETTERS), isSlowReader(row) && "slow reader"),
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
        none="No handler has run."
        cells={(row) => [
          marked(short(row.name, NAME_LETTERS), slowMsOf(row) !== undefined && "slow"),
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
        none="No request awaits a reply."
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
      none={socketIo ? "No link to another server." : "This member has no Socket.IO server."}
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

/** The features whose keys have owners. */
function Owned({ features, rated }: Figures): JSX.Element {
  const limitsOf = ({ ring = [] }: Features) => ring.filter((row) => row.kind === "rate-limit");
  const cachesOf = ({ ring = [] }: Features) =>
    ring.filter((row) => row.kind === "cache").map((row) => ({ ...row, reads: row.hits + row.misses }));
  return (
    <>
      <Table
        title="Rate limits"
        head={["Stores", "#Hits", "#Without the owner", "#Keys", "#Evicted"]}
        rows={limitsOf(features)}
        none="No rate limit."
        cells={(row) => [
          "all",
          rated((at) => limitsOf(at)[0]?.hits),
          ...[row.fallbacks, row.keys, row.evicted].map(countText),
        ]}
      />
      <Table
        title="Caches"
        head={["Cache", "#Reads", "#Hit ratio", "#Evicted", "#Size"]}
        rows={cachesOf(features)}
        none="No cache."
        cells={(row) => [
          short(row.name, NAME_LETTERS),
          rated((at) => named(cachesOf(at), row)?.reads),
          row.reads > 0 ? `${Math.floor((100 * row.hits) / row.reads)} %` : "",
          countText(row.evictions),
          `${bytesText(row.bytes)} of ${bytesText(row.maxBytes)}`,
        ]}
      />
    </>
  );
}
