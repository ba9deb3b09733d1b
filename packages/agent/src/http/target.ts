/** Reads the target of a request (RFC 9112, section 3.2): its host, path and query string. */
import type { IncomingMessage } from "node:http";
import { HttpProblem } from "./base/problem.ts";

interface Target {
  /** With the port, if the client has sent one. */
  readonly host: string;
  /** Without dot segments, and still URL-encoded. */
  readonly path: string;
  readonly search: URLSearchParams;
}

/** The absolute form, which clients send to proxies, or a path alone. */
const TARGET = /^(?:https?:\/\/([^/?#@]+)|(?=\/))([/?][^#]*)?$/i;

/** @throws HttpProblem */
export function targetOf({ url = "/", headersDistinct }: IncomingMessage): Target {
  const [host = "", ...more] = headersDistinct.host ?? [];
  if (more.length > 0) throw new HttpProblem(400, "BAD_REQUEST", "the request has more than one Host header");
  const [form, authority = host, rest = "/"] = TARGET.exec(url) ?? [];
  if (form === undefined) throw new HttpProblem(400, "BAD_REQUEST", "the request path is invalid");
  // As a relative URL, `//a/b` would name the host `a`. `URL` also reads a backslash as a slash.
  const { pathname, searchParams } = new URL(`http://agent${rest.replaceAll("\\", "%5C")}`);
  return { host: authority, path: pathname, search: searchParams };
}
