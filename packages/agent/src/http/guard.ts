/**
 * Decides whether a request may use the HTTP API.
 *
 * - Every request must send the token, except for health checks and static pages.
 * - A second token opens only the routes for Prometheus, which sends it to every target, also to the address of a failed member.
 * - Web pages of other origins are refused. Links to a page of the agent work from everywhere.
 */
import { timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { HttpProblem } from "./base/problem.ts";
import type { Route } from "./base/route.ts";

export interface Tokens {
  /** Opens all routes. */
  readonly token: string;
  /** Opens the routes for Prometheus. Empty or missing: none. */
  readonly metricsToken?: string;
}

const CHALLENGE = { "www-authenticate": 'Bearer realm="hearsay"' };

/** @throws HttpProblem */
export function checkAccess(
  authorization: string | undefined,
  route: Route,
  { token, metricsToken = "" }: Tokens,
): void {
  if (route.isPublic) return;
  if (!hasToken(authorization, metricsToken)) checkToken(authorization, token, "agent");
  else if (!route.isForPrometheus)
    throw new HttpProblem(401, "TOKEN_WRONG", "the metrics token opens only /metrics and /v1/targets", CHALLENGE);
}

/** @throws HttpProblem */
export function checkOrigin(headers: IncomingHttpHeaders, host: string): void {
  const { origin } = headers;
  if (origin === undefined ? isForeignLoad(headers) : !isSameHost(origin, host, headers["sec-fetch-site"])) {
    const hint = origin === undefined ? "" : ` at "${host}"; a proxy must forward the Host header, including the port`;
    const problem = `web pages from ${origin ?? "other origins"} are not allowed to access this agent${hint}`;
    throw new HttpProblem(403, "OTHER_ORIGIN", problem);
  }
}

/** Browsers send no `Origin` when a page loads an image or a script, but name the kind of request (Fetch Metadata). */
export function isForeignLoad({ "sec-fetch-site": site, "sec-fetch-mode": mode }: IncomingHttpHeaders): boolean {
  return (site === "cross-site" || site === "same-site") && mode !== "navigate";
}

/**
 * The scheme is not compared: a proxy in front of the agent may add TLS. A proxy may also drop the port from `Host`, as `$host` of
 * nginx does. Then the browser must confirm the origin in `Sec-Fetch-Site`, which a page cannot set.
 */
function isSameHost(origin: string, host: string, site: unknown): boolean {
  const authority = origin.replace(/^https?:\/\//, "").toLowerCase();
  const wanted = host.toLowerCase();
  return authority === wanted || (site === "same-origin" && authority.replace(/:\d+$/, "") === wanted);
}

/** @throws HttpProblem */
export function checkToken(authorization: string | undefined, token: string, server: "agent" | "dashboard"): void {
  if (!authorization) {
    const problem = `this ${server} requires a token; send the header Authorization: Bearer TOKEN`;
    throw new HttpProblem(401, "TOKEN_MISSING", problem, CHALLENGE);
  }
  if (!hasToken(authorization, token)) {
    const problem = `the token in the Authorization header is not valid for this ${server}`;
    throw new HttpProblem(401, "TOKEN_WRONG", problem, CHALLENGE);
  }
}

/** Compares in constant time, also if the lengths differ. No header has the empty token. */
function hasToken(authorization: string | undefined, token: string): boolean {
  const sent = /^Bearer +(.+)$/i.exec(authorization ?? "")?.[1];
  if (sent === undefined) return false;
  const [given, wanted] = [Buffer.from(sent), Buffer.from(token)];
  const isSameLength = given.length === wanted.length;
  return timingSafeEqual(isSameLength ? given : wanted, wanted) && isSameLength;
}
