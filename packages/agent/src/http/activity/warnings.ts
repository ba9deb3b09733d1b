/** The rules by which a reader, a handler or a member counts as slow. The page and the members share them. */
import type { Activity, Handler } from "./schema.ts";

/** A reader is slow from this many unread messages or bytes on. */
const BACKLOG = 100;
const BACKLOG_BYTES = 8 * 1024 * 1024;
/** A handler or a member is slow from this time on: ms. */
const SLOW_MS = 1000;
/** Time for which a slow call marks its handler: ms. */
const RECENT_MS = 60_000;

export const WARNING_KINDS = ["health", "late", "reader", "handler", "reply", "server"] as const;
/** `subject` is a name, or the message of a health reason. `figure` counts a reader's messages, and otherwise ms. */
export type Warning = [kind: (typeof WARNING_KINDS)[number], subject: string, figure: number];

export const isSlowReader = ({ unread, unreadBytes }: { unread: number; unreadBytes: number }): boolean =>
  unread >= BACKLOG || unreadBytes >= BACKLOG_BYTES;
export const isLate = ({ oldestMs }: { oldestMs: number }): boolean => oldestMs >= SLOW_MS;
export const isSilent = ({ silentMs }: { silentMs: number }): boolean => silentMs >= SLOW_MS;

/** The duration of a running or recent slow call: ms. Undefined if the handler has none. */
export function slowMsOf(handler: Handler): number | undefined {
  const ended = handler.slow && handler.slow.agoMs < RECENT_MS ? handler.slow.ms : undefined;
  return isLate(handler) ? Math.max(handler.oldestMs, ended ?? 0) : ended;
}

export function warningsOf({ reasons, latenessMs, features }: Activity): Warning[] {
  const { channels, requests, "socket-io": socketIo } = features;
  const readers = channels?.subscribed.filter(isSlowReader) ?? [];
  const handlers = requests?.handlers.filter((handler) => slowMsOf(handler) !== undefined) ?? [];
  const members = requests?.awaited.filter(isLate) ?? [];
  // The first line of the page names failed members.
  const servers = socketIo?.links.filter((link) => isSilent(link) && link.state !== "failed") ?? [];
  return [
    ...reasons.map((message): Warning => ["health", message, 0]),
    ...(latenessMs >= SLOW_MS ? [["late", "", latenessMs] satisfies Warning] : []),
    ...readers.map(({ name, unread }): Warning => ["reader", name, unread]),
    ...handlers.map((handler): Warning => ["handler", handler.name, slowMsOf(handler)!]),
    ...members.map(({ member, oldestMs }): Warning => ["reply", member, oldestMs]),
    ...servers.map(({ member, silentMs }): Warning => ["server", member, silentMs]),
  ];
}
