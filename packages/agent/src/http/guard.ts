/**
 * Decides whether a request may use the HTTP API.
 *
 * - With a token, every request must send it. A server that other machines can reach always has one.
 * - Without a token, the API can only be read. Requests that send messages to other members are refused, since they could use up
 *   the limits of the pool.
 * - Web pages of other origins are refused. Links to a page of the agent work from everywhere.
 * - A server without a token also refuses host names in the `Host` header: by DNS rebinding, a foreign page can give its own name the
 *   address 127.0.0.1. With a token such a page can read nothing, and a proxy may pass on its own name.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { HttpProblem } from "./base/problem.ts";

interface Access {
  /** Available without a token, from everywhere: health checks, static pages. */
  readonly isPublic: boolean;
  /** Changes the agent or the pool, or sends messages to other members. */
  readonly isChange: boolean;
}

/**
 * @param token Empty: none. Then only this machine can reach the server.
 * @throws HttpProblem
 */
export function checkAccess(headers: IncomingHttpHeaders, access: Access, token: string): void {
  const host = headers.host ?? "";
  if (token === "" && !isLocalHost(host)) {
    const problem = `the Host header must be localhost or an IP address unless the agent has a token, received "${host}"`;
    throw new HttpProblem(421, "WRONG_HOST", problem);
  }
  const { origin } = headers;
  if (origin === undefined ? isForeignLoad(headers) : !isSameHost(origin, host, headers["sec-fetch-site"])) {
    const hint = origin === undefined ? "" : ` at "${host}"; a proxy must forward the Host header, including the port`;
    const problem = `web pages from ${origin ?? "other origins"} are not allowed to access this agent${hint}`;
    throw new HttpProblem(403, "OTHER_ORIGIN", problem);
  }
  if (access.isPublic) return;
  if (token !== "") checkToken(headers.authorization, token, "agent");
  else if (access.isChange) {
    const problem =
      "this request requires a token, but none is configured: start the agent with -http-token or set http_token";
    throw new HttpProblem(403, "READ_ONLY", problem);
  }
}

/** Browsers send no `Origin` when a page loads an image or a script, but name the kind of request (Fetch Metadata). */
export function isForeignLoad({ "sec-fetch-site": site, "sec-fetch-mode": mode }: IncomingHttpHeaders): boolean {
  return (site === "cross-site" || site === "same-site") && mode !== "navigate";
}

function isLocalHost(host: string): boolean {
  const name = host.replace(/:\d+$/, "").toLowerCase();
  return name === "localhost" || name.endsWith(".localhost") || isIP(name.replace(/^\[(.*)\]$/, "$1")) !== 0;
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

/**
 * Compares in constant time.
 * @throws HttpProblem
 */
export function checkToken(authorization: string | undefined, token: string, server: "agent" | "dashboard"): void {
  const challenge = { "www-authenticate": 'Bearer realm="hearsay"' };
  if (!authorization) {
    const problem = `this ${server} requires a token; send the header Authorization: Bearer TOKEN`;
    throw new HttpProblem(401, "TOKEN_MISSING", problem, challenge);
  }
  const [, sent = ""] = /^Bearer +(.*)$/i.exec(authorization) ?? [];
  if (!timingSafeEqual(hash(sent), hash(token))) {
    throw new HttpProblem(
      401,
      "TOKEN_WRONG",
      `the token in the Authorization header is not valid for this ${server}`,
      challenge,
    );
  }
}

const hash = (text: string): Buffer => createHash("sha256").update(text).digest();
