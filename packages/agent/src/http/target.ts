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

/** A path that `URL` would not change. */
const PLAIN_PATH = /^\/[\w/:-]*$/;

/** @throws HttpProblem */
export function targetOf({ url = "/", rawHeaders, headers: { host = "" } }: IncomingMessage): Target {
  if (rawHeaders.filter((name, i) => i % 2 === 0 && name.toLowerCase() === "host").length > 1)
    throw new HttpProblem(400, "BAD_REQUEST", "the request has more than one Host header");
  if (PLAIN_PATH.test(url)) return { host, path: url, search: new URLSearchParams() };
  const [form, authority = host, rest = "/"] = TARGET.exec(url) ?? [];
  if (form === undefined) throw new HttpProblem(400, "BAD_REQUEST", "the request path is invalid");
  // As a relative URL, `//a/b` would name the host `a`. `URL` also reads a backslash as a slash.
  const { pathname, searchParams } = new URL(`http://agent${rest.replaceAll("\\", "%5C")}`);
  return { host: authority, path: pathname, search: searchParams };
}
