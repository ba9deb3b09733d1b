/** The view of `hearsay top`: counts, the member list, and the latest changes. Members that need attention come first. */
import { formatEndpoint } from "@hearsay/core";
import type { MemberRecord } from "../../../rpc/messages.ts";
import { printable } from "../../output.ts";
import { STATUS_LOOKS, type Status } from "../../status-words.ts";
import { type Line, type Piece, rule } from "../../terminal-line.ts";
import { type MemberWatch, type StatusChange, statusOf } from "./member-watch.ts";

export interface TopView {
  readonly watch: MemberWatch;
  /** RPC address. */
  readonly agent: string;
  readonly now: Date;
  /** Why the agent does not answer. */
  readonly problem: string | undefined;
  /** Number of members above the first visible one. */
  readonly scroll: number;
}

const ORDER: readonly Status[] = ["failed", "suspect", "leaving", "left", "alive", "none"];
const MOST_CHANGES = 6;

/** Exactly `height` lines. */
export function topLines(view: TopView, width: number, height: number): readonly Line[] {
  const { watch, agent, now, problem, scroll } = view;
  const changes = watch.changes.slice(0, Math.min(MOST_CHANGES, Math.floor(height / 4)));
  const rows = listRows(watch, height);
  const members = inOrder(watch).slice(scroll, scroll + rows);
  const nameWidth = Math.min(Math.max(8, ...members.map(({ name }) => printable(name).length)), Math.floor(width / 3));
  const lines: Line[] = [
    title(agent, now, width),
    problem === undefined ? counts(watch.members) : [[` ${problem}`, "red"]],
    zones(watch.members),
    [[`   ${"NAME".padEnd(nameWidth)}  STATUS   CHANGED   ${"ADDRESS".padEnd(21)}  TAGS`, "grey"]],
    ...members.map((member) => row(member, nameWidth, watch.changedAt.get(member.name))),
  ];
  while (lines.length < rows + HEAD) lines.push([]);
  if (changes.length > 0) lines.push(rule("latest changes", width), ...changes.map(changeLine));
  const more = watch.members.length - scroll - rows;
  return [...lines, [[` q quit   ↑ ↓ scroll${more > 0 ? `   ${more} more below` : ""}`, "grey"]]];
}

/** Lines above the list. */
const HEAD = 4;

/** Number of lines for members. */
export function listRows({ changes }: MemberWatch, height: number): number {
  const below = Math.min(changes.length, MOST_CHANGES, Math.floor(height / 4));
  return Math.max(1, height - HEAD - 1 - (below === 0 ? 0 : below + 1));
}

function title(agent: string, now: Date, width: number): Line {
  const left = ` Hearsay  members as seen by ${agent}`;
  const right = `${clock(now)} `;
  return [
    [left.slice(0, 8), "bold"],
    [left.slice(8)],
    [right.padStart(Math.max(right.length + 1, width - left.length)), "grey"],
  ];
}

function counts(members: readonly MemberRecord[]): Line {
  const numbers = new Map<Status, number>();
  for (const member of members) numbers.set(statusOf(member), (numbers.get(statusOf(member)) ?? 0) + 1);
  const found = [...ORDER].reverse().filter((status) => numbers.has(status));
  return [
    [` ${members.length} members: `],
    ...found.map((status): Piece => [`${look(status)[0]} ${numbers.get(status)} ${status}   `, look(status)[1]]),
  ];
}

/** Members by zone, those with failures first. Empty without several zones. */
function zones(members: readonly MemberRecord[]): Line {
  const all = new Map<string, { size: number; failed: number }>();
  for (const member of members) {
    const { zone } = member.tags;
    if (zone === undefined) continue;
    const { size, failed } = all.get(zone) ?? { size: 0, failed: 0 };
    all.set(zone, { size: size + 1, failed: failed + (statusOf(member) === "failed" ? 1 : 0) });
  }
  if (all.size < 2) return [];
  const sorted = [...all].sort(([a, x], [b, y]) => y.failed - x.failed || (a < b ? -1 : 1));
  const [sign, style] = look("failed");
  const pieces = sorted.flatMap(([zone, { size, failed }]): Piece[] => [
    [`${printable(zone)} ${size} `],
    [failed === 0 ? "  " : `${sign} ${failed}   `, style],
  ]);
  return [[" zones: ", "grey"], ...pieces];
}

function row(member: MemberRecord, nameWidth: number, changedAt: Date | undefined): Line {
  const status = statusOf(member);
  const [sign, style] = look(status);
  const name = printable(member.name).slice(0, nameWidth).padEnd(nameWidth);
  // The tag `hs` lists functions of the member's version.
  const tags = Object.entries(member.tags).filter(([key]) => key !== "hs");
  return [
    [` ${sign} `, style],
    [name, "bold"],
    [`  ${status.padEnd(7)}`, style],
    [`  ${(changedAt === undefined ? "" : clock(changedAt)).padEnd(8)}`],
    [`  ${formatEndpoint(member).padEnd(21)}  `],
    [printable(tags.map((tag) => tag.join("=")).join(" ")), "grey"],
  ];
}

function changeLine(change: StatusChange): Line {
  return [
    [` ${clock(change.time)}  `, "grey"],
    [changeText(change), look(change.after)[1]],
  ];
}

/** `carol: alive → failed`. */
export function changeText({ name, before, after }: StatusChange): string {
  const word = (status: Status) => (status === "none" ? "not in the list" : status);
  return `${printable(name)}: ${word(before)} → ${word(after)}`;
}

const look = (status: Status) => STATUS_LOOKS[status] ?? STATUS_LOOKS.none;

/** By status, the latest changes first, then by name. */
function inOrder({ members, changedAt }: MemberWatch): readonly MemberRecord[] {
  const time = ({ name }: MemberRecord) => changedAt.get(name)?.getTime() ?? 0;
  const rank = (member: MemberRecord) => ORDER.indexOf(statusOf(member));
  return [...members].sort((a, b) => rank(a) - rank(b) || time(b) - time(a) || (a.name < b.name ? -1 : 1));
}

export function clock(time: Date): string {
  return [time.getHours(), time.getMinutes(), time.getSeconds()].map((part) => String(part).padStart(2, "0")).join(":");
}
