/**
 * Records the MessagePack values that RPC servers and clients of this process receive. A change of both sides, which no other test
 * notices, breaks the clients of the last release, and Serf's.
 */
import { Reader } from "@hearsay/wire";
import { readValue } from "@hearsay/wire/testing/msgpack-value";
import { vi } from "vitest";
import { ValueSplitter } from "../src/rpc/messages/value-splitter.ts";

/** A line for each value, without the handshake and the token, which all connections begin with. Ends with `vi.restoreAllMocks`. */
export function noteRpcValues(): string[] {
  const lines: string[] = [];
  const { next } = ValueSplitter.prototype;
  vi.spyOn(ValueSplitter.prototype, "next").mockImplementation(function (this: ValueSplitter) {
    const value = next.call(this);
    if (value) lines.push(`${textOf(new Reader(value))}\n`);
    // Two requests, each of a header and a body, and the headers of their answers.
    if (lines.at(-6)?.includes('"handshake"')) lines.length -= 6;
    return value;
  });
  return lines;
}

/** Keeps the order of fields, and tells integers from floats and text from bytes. */
function textOf(reader: Reader): string {
  const list = (length: number, item: () => string) => Array.from({ length }, item).join(", ");
  const kind = reader.peek();
  if (kind === "array") return `[${list(reader.array(), () => textOf(reader))}]`;
  if (kind === "map") return `{${list(reader.map(), () => `${reader.text()}: ${textOf(reader)}`)}}`;
  const value = readValue(reader);
  if (value instanceof Uint8Array) return `${kind}(${Buffer.from(value).toString("hex")})`;
  return kind === "float" ? `float(${value})` : kind === "text" ? JSON.stringify(value) : String(value);
}
