/** Answers with the content of a file: whole or ranges of it (RFC 9110, section 14), so that clients can resume a download. */

import { randomUUID } from "node:crypto";
import { createReadStream } from "node:fs";
import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import type { FileContent } from "../../operations/operation.ts";
import { isNotModified, isRangeCurrent } from "./conditions.ts";

/** First and last byte. */
type Range = readonly [first: number, last: number];

/** A request for more ranges gets the whole file (section 17.15). */
const MAX_RANGES = 64;
const TYPE = "application/octet-stream";

/** @throws HttpProblem 412 */
export async function answerFile(request: IncomingMessage, response: ServerResponse, file: FileContent): Promise<void> {
  const { path, size, tag, modified } = file;
  const validators = { etag: `"${tag}"`, modified };
  const isKnown = isNotModified(request, validators);
  const now = new Date();
  response.setHeader("etag", validators.etag);
  response.setHeader("date", now.toUTCString());
  // The publisher's clock may be fast, and the header must not be later than `Date` (section 8.8.2.1).
  response.setHeader("last-modified", (modified < now ? modified : now).toUTCString());
  response.setHeader("accept-ranges", "bytes");
  response.setHeader("cache-control", "private, no-cache");
  if (isKnown) {
    response.writeHead(304).end();
    return;
  }
  const ranges = isRangeCurrent(request, validators) ? rangesOf(request.headers.range, size) : undefined;
  if (ranges?.length === 0) {
    response.writeHead(416, { "content-range": `bytes */${size}` }).end();
    return;
  }
  const { headers, pieces } = bodyOf(ranges, size);
  const lengthOf = (piece: string | Range) => (typeof piece === "string" ? piece.length : piece[1] - piece[0] + 1);
  response.writeHead(ranges === undefined ? 200 : 206, {
    ...headers,
    "content-length": pieces.reduce((sum, piece) => sum + lengthOf(piece), 0),
    // The content comes from other members: a browser must save it, not show it as a page of the agent.
    "content-disposition": `attachment; filename*=UTF-8''${encoded(file.name)}`,
    "x-content-type-options": "nosniff",
  });
  async function* content() {
    for (const piece of request.method === "HEAD" || size === 0 ? [] : pieces) {
      if (typeof piece === "string") yield piece;
      else yield* createReadStream(path, { start: piece[0], end: piece[1] });
    }
  }
  await pipeline(content, response).catch((error: unknown) => {
    // The client has disconnected, or sees the end of the connection if the file cannot be read.
    if (!response.destroyed) throw error;
  });
}

/** The body as ASCII texts and ranges of the file. Several ranges are `multipart/byteranges` (section 14.6). */
function bodyOf(ranges: Range[] | undefined, size: number): { headers: object; pieces: (string | Range)[] } {
  const text = ([first, last]: Range) => `bytes ${first}-${last}/${size}`;
  if (ranges === undefined) return { headers: { "content-type": TYPE }, pieces: [[0, size - 1]] };
  if (ranges.length === 1)
    return { headers: { "content-type": TYPE, "content-range": text(ranges[0]!) }, pieces: ranges };
  const boundary = randomUUID();
  const head = (range: Range) => `--${boundary}\r\nContent-Type: ${TYPE}\r\nContent-Range: ${text(range)}\r\n\r\n`;
  return {
    headers: { "content-type": `multipart/byteranges; boundary=${boundary}` },
    pieces: [...ranges.flatMap((range) => [head(range), range, "\r\n"]), `--${boundary}--\r\n`],
  };
}

/** The satisfiable ranges. Undefined: the whole file, also for an invalid header and for ranges that are longer than the file. */
function rangesOf(header: string | undefined, size: number): Range[] | undefined {
  const specs =
    /^bytes=(.*)$/i
      .exec(header ?? "")?.[1]
      ?.split(",")
      .filter((spec) => spec.trim() !== "") ?? [];
  if (specs.length === 0 || specs.length > MAX_RANGES) return undefined;
  const ranges: Range[] = [];
  for (const spec of specs) {
    const [, from, to] = /^(\d*)-(\d*)$/.exec(spec.trim()) ?? [];
    if ((!from && !to) || (from && to && Number(to) < Number(from))) return undefined;
    // The end of an empty file is satisfiable, but no `Content-Range` can describe it.
    if (!from && Number(to) > 0 && size === 0) return undefined;
    const first = from ? Number(from) : Math.max(0, size - Number(to));
    if (first < size) ranges.push([first, from && to ? Math.min(size - 1, Number(to)) : size - 1]);
  }
  return ranges.reduce((sum, [first, last]) => sum + last - first + 1, 0) > size ? undefined : ranges;
}

/** As RFC 8187 wants it. */
function encoded(name: string): string {
  return encodeURIComponent(name).replace(/['()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
}
