/** Conditional requests (RFC 9110, section 13): compares the preconditions of a request with the validators of a resource. */
import type { IncomingMessage } from "node:http";
import { HttpProblem } from "./problem.ts";

type Request = Pick<IncomingMessage, "method" | "headers">;

/** The validators of a resource that exists. */
interface Validators {
  /** A strong entity tag, with its quotes. */
  readonly etag?: string | undefined;
  readonly modified?: Date | undefined;
}

/**
 * Evaluates the preconditions in the order of section 13.2.2. Returns true if the answer is 304 (Not Modified).
 * @throws HttpProblem 412
 */
export function isNotModified({ method, headers }: Request, { etag, modified }: Validators): boolean {
  const { "if-match": match, "if-none-match": noneMatch } = headers;
  // Comparisons with NaN are false, so a missing or invalid date is ignored.
  const seconds = secondsOf(modified);
  if (match !== undefined && !hasTag(match, etag, false)) throw failed("If-Match");
  if (match === undefined && seconds > parseDate(headers["if-unmodified-since"])) throw failed("If-Unmodified-Since");
  const isRead = method === "GET" || method === "HEAD";
  if (noneMatch === undefined) return isRead && seconds <= parseDate(headers["if-modified-since"]);
  if (!hasTag(noneMatch, etag, true)) return false;
  if (isRead) return true;
  throw failed("If-None-Match");
}

/** Whether the header `Range` applies: to GET only (section 14.2), and only if `If-Range` names this content (section 13.1.5). */
export function isRangeCurrent({ method, headers }: Request, { etag, modified }: Validators): boolean {
  const ifRange = headers["if-range"]?.toString();
  return method === "GET" && (ifRange === undefined || ifRange === etag || parseDate(ifRange) === secondsOf(modified));
}

const failed = (header: string) =>
  new HttpProblem(412, "PRECONDITION_FAILED", `the ${header} precondition failed; fetch the resource again`);

const secondsOf = (date: Date | undefined) => Math.floor((date?.getTime() ?? Number.NaN) / 1000);

/** Whether a list of entity tags, or `*`, matches. The weak comparison ignores `W/` (section 8.8.3.2). */
function hasTag(list: string, etag: string | undefined, isWeak: boolean): boolean {
  const tags = list.match(/(W\/)?"[^"]*"/g) ?? [];
  return list === "*" || tags.some((tag) => (isWeak ? tag.replace(/^W\//, "") : tag) === etag);
}

/** The three forms of an HTTP-date (section 5.6.7): IMF-fixdate, RFC 850 and asctime. */
const DATE_FORMS = [
  /^\w{3}, (?<day>\d\d) (?<month>\w{3}) (?<year>\d{4}) (?<time>\d\d:\d\d:\d\d) GMT$/,
  /^\w{3,6}day, (?<day>\d\d)-(?<month>\w{3})-(?<year>\d\d) (?<time>\d\d:\d\d:\d\d) GMT$/,
  /^\w{3} (?<month>\w{3}) (?<day>[ \d]\d) (?<time>\d\d:\d\d:\d\d) (?<year>\d{4})$/,
];

/** Seconds since 1970. NaN if the text is no HTTP-date. */
function parseDate(text: string | undefined): number {
  if (text === undefined) return Number.NaN;
  const parts = DATE_FORMS.map((form) => form.exec(text)?.groups).find(Boolean);
  if (parts === undefined) return Number.NaN;
  const { day, month, year = "", time } = parts;
  // A year of two digits is at most 50 years in the future.
  const last = new Date().getUTCFullYear() + 50;
  const fullYear = year.length === 4 ? year : last - ((last - Number(year)) % 100);
  return Date.parse(`${day} ${month} ${fullYear} ${time} GMT`) / 1000;
}
