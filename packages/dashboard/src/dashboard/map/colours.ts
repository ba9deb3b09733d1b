/** Colours of the points on the map, by status, by health, or by the value of a tag or key. */
import type { Member } from "../api/types.ts";
import { type StateKey, valueText } from "../common/use-state-keys.ts";
import { LOOK_WORDS, LOOKS, lookOf } from "../pool/look.ts";

const TOKENS = [...LOOKS, "ink", "muted", "line", "paper", "accent", "idle"] as const;
export type Tokens = Readonly<Record<(typeof TOKENS)[number], string>>;

/** The design tokens that the canvas needs, for the colour scheme in use. */
export function readTokens(): Tokens {
  const style = getComputedStyle(document.documentElement);
  return Object.fromEntries(TOKENS.map((name) => [name, style.getPropertyValue(`--${name}`).trim()])) as Tokens;
}

/** Paul Tol's palette "muted", which people with any form of colour blindness can tell apart. */
const PALETTE = ["#332288", "#88ccee", "#aa4499", "#999933", "#882255", "#ddcc77", "#cc6677", "#44aa99"];
const DARK_PALETTE = ["#8f86e8", "#88ccee", "#c878bd", "#b5b54a", "#d0679a", "#ddcc77", "#e08a98", "#44aa99"];
/** Red, green and blue at both ends of the scale for numbers. Larger numbers stand out more from the page. */
const SCALE = [
  [166, 206, 240],
  [46, 10, 110],
] as const;
const DARK_SCALE = [
  [84, 70, 170],
  [206, 240, 255],
] as const;

interface LegendEntry {
  readonly colour: string;
  readonly text: string;
  readonly count: number;
}

export interface Colouring {
  colourOf(member: Member): string;
  /** Empty for statuses, which the page explains above the map. */
  readonly legend: readonly LegendEntry[];
  /** For numbers: the least and the greatest one, with their colours. */
  readonly scale?: readonly { readonly value: number; readonly colour: string }[];
}

/** `status`, `health`, `tag:` with the name of a tag, or `state:` with a key of replicated state. */
export type ColourBy = string;

interface Coloured {
  readonly members: readonly Member[];
  readonly stateKeys: readonly StateKey[];
  readonly tokens: Tokens;
  readonly isDark: boolean;
}

export function colouring(by: ColourBy, { members, stateKeys, tokens, isDark }: Coloured): Colouring {
  if (by === "status") return { colourOf: (member) => tokens[lookOf(member)], legend: [] };
  if (by === "health") return byValue(members, healthOf, tokens, healthColours(tokens), isDark);
  const [, kind, name = ""] = /^(\w+):(.*)$/s.exec(by) ?? [];
  const keys = new Map(stateKeys.flatMap((entry) => (entry.key === name ? [[entry.member, valueText(entry)]] : [])));
  const valueFor = ({ tags, name: member }: Member) =>
    kind !== "tag" ? keys.get(member) : Object.hasOwn(tags, name) ? tags[name] : undefined;
  // The values of a member that may be gone must not hide its status.
  const isWell = (member: Member) => lookOf(member) === "alive";
  const well = members.filter(isWell);
  const values = [...new Set(well.flatMap((member) => valueFor(member) ?? []))];
  // Tags mostly name kinds, such as shards or versions, so their values have colours of their own while the palette lasts.
  const hasKinds = areVersions(values) || (kind === "tag" && values.length <= PALETTE.length);
  const colours =
    (hasKinds ? undefined : byNumber(well, valueFor, tokens, isDark)) ??
    byValue(well, valueFor, tokens, undefined, isDark);
  return { ...colours, colourOf: (member) => (isWell(member) ? colours.colourOf(member) : tokens[lookOf(member)]) };
}

/** Such as 1.9 and 1.10. A program pads its numbers with zeros only to give them all the same number of decimals. */
function areVersions(values: readonly string[]): boolean {
  const decimals = values.flatMap((value) => /^\d+\.(\d+)$/.exec(value)?.[1] ?? []);
  const padded = decimals.find((digits) => /\d0$/.test(digits));
  return padded !== undefined && decimals.some(({ length }) => length !== padded.length);
}

/** A continuous scale. Undefined unless most values are numbers, and more than two of them differ. */
function byNumber(
  members: readonly Member[],
  valueFor: (member: Member) => string | undefined,
  tokens: Tokens,
  isDark: boolean,
): Colouring | undefined {
  const numberOf = (member: Member) => Number(valueFor(member)?.trim() || Number.NaN);
  const numbers = members
    .map(numberOf)
    .filter(Number.isFinite)
    .sort((a, b) => a - b);
  if (new Set(numbers).size <= 2 || 2 * numbers.length <= members.filter(valueFor).length) return undefined;
  const [least, most] = [numbers[0]!, numbers.at(-1)!];
  const [from, to] = isDark ? DARK_SCALE : SCALE;
  const colourAt = (value: number) =>
    `rgb(${from.map((start, i) => Math.round(start + ((to[i]! - start) * (value - least)) / (most - least))).join(" ")})`;
  const count = members.length - numbers.length;
  return {
    colourOf: (member) => (Number.isFinite(numberOf(member)) ? colourAt(numberOf(member)) : tokens.idle),
    legend: count === 0 ? [] : [{ colour: tokens.idle, text: "no number", count }],
    scale: [least, most].map((value) => ({ value, colour: colourAt(value) })),
  };
}

/** The failure detector's verdict, which says nothing about the member's program: whether the process or only the way to it has failed. */
export function healthOf(member: Member): string {
  if (member.replaced) return "replaced, or a shell";
  if (member.damped) return "flapping";
  if (member.stopping) return "stopping";
  const look = lookOf(member);
  if (look === "failed") return member.cause === "connection refused" ? "process has ended" : "does not answer";
  return look === "alive" ? "answers probes" : LOOK_WORDS[look];
}

const healthColours = (tokens: Tokens): Readonly<Record<string, string>> => ({
  "answers probes": tokens.alive,
  suspected: tokens.suspect,
  "process has ended": tokens.failed,
  "does not answer": "#aa4499",
  flapping: tokens.flapping,
  stopping: tokens.leaving,
  leaving: tokens.leaving,
  left: tokens.left,
  "replaced, or a shell": tokens.gone,
});

/** The most frequent values have colours of their own. */
function byValue(
  members: readonly Member[],
  valueFor: (member: Member) => string | undefined,
  tokens: Tokens,
  fixed: Readonly<Record<string, string>> | undefined,
  isDark: boolean,
): Colouring {
  const counts = new Map<string | undefined, number>();
  for (const member of members) counts.set(valueFor(member), (counts.get(valueFor(member)) ?? 0) + 1);
  const values = [...counts.keys()]
    .filter((value) => value !== undefined)
    .sort((a, b) => counts.get(b)! - counts.get(a)!);
  const palette = isDark ? DARK_PALETTE : PALETTE;
  const colours = new Map(values.map((value, i) => [value, fixed?.[value] ?? palette[i] ?? tokens.idle]));
  const named = fixed === undefined ? values.slice(0, palette.length) : values;
  const legend = named.map((text) => ({ colour: colours.get(text)!, text, count: counts.get(text)! }));
  const rest = members.length - legend.reduce((sum, { count }) => sum + count, 0);
  if (rest > 0) legend.push({ colour: tokens.idle, text: "other or none", count: rest });
  const colourOf = (member: Member) => {
    const value = valueFor(member) ?? "";
    return fixed?.[value] ?? colours.get(value) ?? tokens.idle;
  };
  return { colourOf, legend };
}
