/** The view of `hearsay top`: counts, the member list, and the latest changes. Members that need attention come first. */

import { formatEndpoint } from "@hearsay/core";
import type { MemberRecord } from "../../../rpc/messages/messages.ts";
import { printable } from "../../output.ts";
import { STATUS_LOOKS, type Status } from "../../status-words.ts";
import { cell, columnsOf, type Line, type Piece, rule } from "../../terminal-line.ts";
import { clock } from "../../time-text.ts";
import type { Choice } from "./choice.ts";
import { type MemberWatch, type StatusChange, statusOf } from "./member-watch.ts";

interface TopView {
  readonly watch: MemberWatch;
  /** RPC address. */
  readonly agent: string;
  readonly now: Date;
  /** Why the agent does not answer. */
  readonly problem: string | undefined;
  readonly choice: Choice;
}

const ORDER: readonly Status[] = ["failed", "suspect", "leaving", "left", "alive", "none"];
const MOST_CHANGES = 6;

/** Exactly `height` lines. */
export function topLines(view: TopView, width: number, height: number): readonly Line[] {
  const { watch, agent, now, problem, choice } = view;
  const head = [
    title(agent, now, width),
    problem === undefined ? counts(watch.members) : [[` ${problem}`, "red"] as const],
  ];
  const body = choice.why === undefined ? list(view, width, height) : evidence(choice.why, height - head.length);
  // The last known statuses have no colours.
  return [...head, ...(problem === undefined ? body : body.map((line) => line.map(([text]): Piece => [text, "grey"])))];
}

function list({ watch, choice }: TopView, width: number, height: number): readonly Line[] {
  const changes = watch.changes.slice(0, Math.min(MOST_CHANGES, Math.floor(height / 4)));
  const rows = Math.max(1, height - HEAD - 1 - (changes.length === 0 ? 0 : changes.length + 1));
  const all = listed(watch, choice.filter);
  const place = choice.placeIn(all.map(({ name }) => name));
  // The selected member stays in the middle, except at the ends of the list.
  const scroll = Math.max(0, Math.min(place - (rows >> 1), all.length - rows));
  const members = all.slice(scroll, scroll + rows);
  const longest = Math.max(8, ...members.map(({ name }) => columnsOf(printable(name))));
  const nameWidth = Math.min(longest, Math.floor(width / 3));
  const lines: Line[] = [
    zones(watch.members),
    [[`   ${"NAME".padEnd(nameWidth)}  STATUS   CHANGED   ${"ADDRESS".padEnd(21)}  TAGS`, "grey"]],
    ...members.map((member, i) => row(member, nameWidth, watch.changedAt.get(member.name), scroll + i === place)),
  ];
  if (all.length === 0) lines.push([["   No member matches."]]);
  while (lines.length < rows + 2) lines.push([]);
  if (changes.length > 0) lines.push(rule("latest changes", width), ...changes.map(changeLine));
  const more = all.length - scroll - rows;
  const filter = ` /${printable(choice.filter)}${choice.isTyping ? "▏" : " "} ${all.length} of ${watch.members.length}  `;
  const isFiltered = choice.isTyping || choice.filter !== "";
  const keys = choice.isTyping
    ? " Enter done   Esc clear"
    : ` q quit   ${isFiltered ? "Enter why   Esc clear" : "↑ ↓ select   Enter why   / filter"}`;
  return [
    ...lines,
    [
      [isFiltered ? filter : "", "bold"],
      [`${keys}${more > 0 ? `   ${more} more below` : ""}`, "grey"],
    ],
  ];
}

/** The output of `why` in exactly `height` lines. If it is too long, the oldest observations are left out. */
function evidence(why: readonly string[], height: number): readonly Line[] {
  const rows = height - 2;
  const summary = Math.min(why.indexOf("") + 1, rows - 2);
  const shown = why.length <= rows ? why : [...why.slice(0, summary), "  …", ...why.slice(summary + 1 - rows)];
  const lines = Array.from({ length: rows }, (_, i): Line => [[` ${shown[i] ?? ""}`, i === 0 ? "bold" : "plain"]]);
  return [[], ...lines, [[" q quit   Esc back", "grey"]]];
}

/** Lines above the list. */
const HEAD = 4;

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

function row(member: MemberRecord, nameWidth: number, changedAt: Date | undefined, isSelected: boolean): Line {
  const status = statusOf(member);
  const [sign, style] = look(status);
  return [
    [`${isSelected ? ">" : " "}${sign} `, style],
    [cell(printable(member.name), nameWidth), isSelected ? "inverse" : "bold"],
    [`  ${status.padEnd(7)}`, style],
    [`  ${(changedAt === undefined ? "" : clock(changedAt)).padEnd(8)}`],
    [`  ${formatEndpoint(member).padEnd(21)}  `],
    [printable(tagsText(member)), "grey"],
  ];
}

/** Without the tag `hs`, which lists functions of the member's version. */
const tagsText = ({ tags }: MemberRecord): string =>
  Object.entries(tags)
    .flatMap((tag) => (tag[0] === "hs" ? [] : tag.join("=")))
    .join(" ");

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

/** The members that have all words of the filter: by status, the latest changes first, then by name. */
export function listed({ members, changedAt }: MemberWatch, filter: string): readonly MemberRecord[] {
  const words = filter.toLowerCase().split(" ");
  const found = members.filter((member) => {
    const text = `${member.name} ${statusOf(member)} ${formatEndpoint(member)} ${tagsText(member)}`.toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const time = ({ name }: MemberRecord) => changedAt.get(name)?.getTime() ?? 0;
  const rank = (member: MemberRecord) => ORDER.indexOf(statusOf(member));
  return found.sort((a, b) => rank(a) - rank(b) || time(b) - time(a) || (a.name < b.name ? -1 : 1));
}
