/** The work of the member that serves the page: its channels, requests, Socket.IO servers and connections. */
import type { JSX } from "preact";
import { useDashboard } from "../common/dashboard.ts";
import { Mark, MemberLink } from "../common/mark.tsx";
import { Pairs } from "../common/pairs.tsx";
import { Table } from "../common/table.tsx";
import { bytesText, countText, millisecondsText, short } from "../common/text.ts";
import type { Polled } from "../common/use-polled.ts";
import { quantile } from "../flow/samples.ts";
import { type Activity, isLate, isSilent, isSlowReader, slowMsOf, troublesOf } from "./activity.ts";

const NAME_LETTERS = 64;
const MOST_TROUBLES = 5;

const sumOf = (numbers: readonly number[]): number => numbers.reduce((sum, number) => sum + number, 0);

/** `12 (slow-reader 10, not-kept 2)` */
function totalText(counts: Readonly<Record<string, number>>): string {
  const parts = Object.entries(counts).flatMap(([name, count]) => (count > 0 ? `${name} ${countText(count)}` : []));
  return parts.length === 0 ? "0" : `${countText(sumOf(Object.values(counts)))} (${parts.join(", ")})`;
}

/** The first cell of a row, with a mark and a word if the row needs attention. */
const marked = (name: JSX.Element | string, trouble: string | false) => (
  <>
    {name}{" "}
    {trouble && (
      <span class="status">
        <Mark look="suspect" />
        {trouble}
      </span>
    )}
  </>
);

export function ActivityView({ activity: { answer } }: { readonly activity: Polled<Activity> }): JSX.Element {
  const { pool } = useDashboard();
  if (answer === undefined) return <p class="muted">Not known yet.</p>;
  const { connections, features } = answer;
  return (
    <>
      <p class="muted">{`Only the work of ${short(pool.self)}, counted since its start.`}</p>
      <Channels channels={features.channels} />
      <Requests requests={features.requests} />
      <SocketIo socketIo={features["socket-io"]} />
      <section class="table" aria-label="Connections">
        <h2>Connections</h2>
        <Pairs
          pairs={[
            ["Open", countText(connections.open)],
            ["Lost", countText(connections.lost)],
            ["Sent", bytesText(connections.sentBytes)],
            ["Received", bytesText(connections.receivedBytes)],
            ["Queued", bytesText(connections.queuedBytes)],
          ]}
        />
      </section>
    </>
  );
}

function Channels({ channels }: { readonly channels: Activity["features"]["channels"] }): JSX.Element {
  return (
    <Table
      title="Channels"
      head={["Channel", "#Subscriptions", "#Delivered", "#Unread", "#Lost"]}
      rows={channels?.subscribed ?? []}
      none="No subscription."
      cells={(row) => [
        marked(short(row.name, NAME_LETTERS), isSlowReader(row) && "slow reader"),
        ...[row.subscriptions, row.delivered, row.unread, row.missed].map(countText),
      ]}
    >
      {channels && (
        <p>
          {`Published: ${countText(channels.published)}. Waiting publishes: ${countText(channels.waiting)}. `}
          {`Delivered: ${countText(channels.delivered)}. Lost: ${totalText(channels.missed)}.`}
          {channels.channels > channels.subscribed.length &&
            ` The ${channels.subscribed.length} slowest of ${countText(channels.channels)} channels:`}
        </p>
      )}
    </Table>
  );
}

function Requests({ requests }: { readonly requests: Activity["features"]["requests"] }): JSX.Element {
  const { handlers = [], awaited = [], limitsMs = [] } = requests ?? {};
  const timeText = (ms: number | undefined) => (ms === undefined || Number.isNaN(ms) ? "" : millisecondsText(ms));
  /** The last bucket has no upper limit. */
  const slowestText = (ms: number | undefined) => `${ms === limitsMs.at(-1) ? "≥ " : ""}${timeText(ms)}`;
  return (
    <>
      <Table
        title="Request handlers"
        head={["Handler", "#Calls", "#Mean", "#99 % (estimate)", "#Running", "#Oldest"]}
        rows={handlers.toSorted((a, b) => (slowMsOf(b) ?? 0) - (slowMsOf(a) ?? 0) || b.sumMs - a.sumMs)}
        none="No handler has run."
        cells={(row) => [
          marked(short(row.name, NAME_LETTERS), slowMsOf(row) !== undefined && "slow"),
          countText(sumOf(row.counts)),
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
        {requests && <p>{`Replies: ${countText(requests.replies)}. Errors: ${totalText(requests.errors)}.`}</p>}
      </Table>
    </>
  );
}

function SocketIo({ socketIo }: { readonly socketIo: Activity["features"]["socket-io"] }): JSX.Element {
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
          {`Published: ${countText(socketIo.published)}. Received: ${countText(socketIo.delivered)}. `}
          {`Lost: ${totalText(socketIo.missed)}. Recoveries: ${totalText(socketIo.recoveries)}.`}
        </p>
      )}
    </Table>
  );
}

/** Names slow readers, handlers and members above all views: all members can be alive while their work piles up. */
export function ActivityAlerts({ activity }: { readonly activity: Polled<Activity> }): JSX.Element | null {
  const { link, pool } = useDashboard();
  const { answer, problem } = activity;
  const troubles = answer ? troublesOf(answer) : [];
  if (link.state.type !== "live" || (troubles.length === 0 && problem === undefined)) return null;
  return (
    <section class="note" aria-label="Slow work">
      {problem !== undefined && <p>{`The activity of ${short(pool.self)} is not known: ${problem}`}</p>}
      {troubles.slice(0, MOST_TROUBLES).map((text, place) => (
        <p key={place}>
          <a href="#activity">{short(pool.self)}</a>: {text}
        </p>
      ))}
      {troubles.length > MOST_TROUBLES && <p>{`And ${countText(troubles.length - MOST_TROUBLES)} more.`}</p>}
    </section>
  );
}
