/** The answer of `GET /v1/activity`, and the rules by which a reader, a handler or a member counts as slow. */
import type { Dashboard } from "../common/dashboard.ts";
import { millisecondsText, plural, short } from "../common/text.ts";
import { type Polled, usePolled } from "../common/use-polled.ts";

type Numbers<Name extends string> = Readonly<Record<Name, number>>;
/** Requests that have not ended: their number, and the age of the oldest. */
type Open = Numbers<"open" | "oldestMs">;

export interface Subscribed extends Numbers<"subscriptions" | "delivered" | "unread" | "unreadBytes" | "missed"> {
  readonly name: string;
}

export interface Handler extends Open {
  readonly name: string;
  /** A histogram of the durations. */
  readonly counts: readonly number[];
  readonly sumMs: number;
  /** The latest call of over a second. */
  readonly slow?: Numbers<"ms" | "agoMs">;
}

export interface Awaited extends Open {
  readonly member: string;
}

export interface ServerLink extends Numbers<"queuedBytes" | "silentMs"> {
  readonly key: string;
  readonly member: string;
  readonly state: "up" | "down" | "failed";
}

export interface Activity {
  readonly connections: Numbers<"open" | "lost" | "sentBytes" | "receivedBytes" | "queuedBytes">;
  /** Requests and Socket.IO are missing until their first use. */
  readonly features: {
    readonly channels?: Numbers<"published" | "waiting" | "delivered" | "channels"> & {
      readonly missed: Numbers<string>;
      /** Up to 100, the longest backlog first. */
      readonly subscribed: readonly Subscribed[];
    };
    readonly requests?: Numbers<"replies" | "handled"> & {
      readonly errors: Numbers<string>;
      readonly limitsMs: readonly number[];
      readonly handlers: readonly Handler[];
      readonly awaited: readonly Awaited[];
    };
    readonly "socket-io"?: Numbers<"published" | "delivered"> & {
      readonly missed: Numbers<string>;
      readonly recoveries: Numbers<"recovered" | "failed">;
      readonly links: readonly ServerLink[];
    };
  };
}

export const useActivity = (dashboard: Dashboard): Polled<Activity> => usePolled(dashboard, "v1/activity", 2000);

/** A reader is slow from this many unread messages or bytes on. */
const BACKLOG = 100;
const BACKLOG_BYTES = 8 * 1024 * 1024;
/** A handler or a member is slow from this time on: ms. */
const SLOW_MS = 1000;
/** Time for which a slow call marks its handler: ms. */
const RECENT_MS = 60_000;

export const isSlowReader = ({ unread, unreadBytes }: Subscribed): boolean =>
  unread >= BACKLOG || unreadBytes >= BACKLOG_BYTES;
export const isLate = ({ oldestMs }: Open): boolean => oldestMs >= SLOW_MS;
export const isSilent = ({ silentMs }: ServerLink): boolean => silentMs >= SLOW_MS;

/** The duration of a running or recent slow call: ms. Undefined if the handler has none. */
export function slowMsOf(handler: Handler): number | undefined {
  const ended = handler.slow && handler.slow.agoMs < RECENT_MS ? handler.slow.ms : undefined;
  return isLate(handler) ? Math.max(handler.oldestMs, ended ?? 0) : ended;
}

/** One sentence for each slow reader, handler and member. */
export function troublesOf({ features: { channels, requests, "socket-io": socketIo } }: Activity): string[] {
  const readers = channels?.subscribed.filter(isSlowReader) ?? [];
  const handlers = requests?.handlers.filter((handler) => slowMsOf(handler) !== undefined) ?? [];
  const members = requests?.awaited.filter(isLate) ?? [];
  // The first line of the page names failed members.
  const servers = socketIo?.links.filter((link) => isSilent(link) && link.state !== "failed") ?? [];
  return [
    ...readers.map(
      ({ name, unread }) => `Slow reader: channel ${short(name)} has ${plural(unread, "unread message")}.`,
    ),
    ...handlers.map((one) => `Slow handler: ${short(one.name)} ran for ${millisecondsText(slowMsOf(one)!)}.`),
    ...members.map(
      ({ member, oldestMs }) => `Late reply: a request to ${short(member)} has waited ${millisecondsText(oldestMs)}.`,
    ),
    ...servers.map(
      ({ member, silentMs }) => `Silent Socket.IO server: ${short(member)}, for ${millisecondsText(silentMs)}.`,
    ),
  ];
}
