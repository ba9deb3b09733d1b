/** The headers of a request: a few short texts by name, such as `traceparent`. They travel as JSON. */

import { badOption } from "@hearsay/node/api/errors";
import { maxHeaderBytes } from "../protocol/messages.ts";

export type Headers = Readonly<Record<string, string>>;

export const noHeaders: Headers = Object.freeze({});

const isHeaders = (value: unknown): value is Headers =>
  Object.prototype.toString.call(value) === "[object Object]" &&
  Object.values(value as object).every((text) => typeof text === "string");

/**
 * "" if there are no headers.
 * @throws NodeError BAD_OPTION
 */
export function encodeHeaders(headers: unknown): string {
  if (headers === undefined) return "";
  if (!isHeaders(headers)) throw badOption("headers", "must be an object with string values");
  const text = JSON.stringify(headers);
  if (Buffer.byteLength(text) > maxHeaderBytes)
    throw badOption("headers", `must be at most ${maxHeaderBytes} bytes when encoded as JSON`);
  return text === "{}" ? "" : text;
}

/** Malformed headers count as none. */
export function decodeHeaders(text: string): Headers {
  if (text === "") return noHeaders;
  try {
    const headers: unknown = JSON.parse(text);
    return isHeaders(headers) ? headers : noHeaders;
  } catch {
    return noHeaders;
  }
}
