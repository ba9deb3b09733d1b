/**
 * Encodes and checks the messages of a cache. A request or reply is a label, a list of rows, and optional further fields. Values are
 * kept out of its JSON, because escaping them would cost more than the rest of a call:
 *
 *     length of the JSON (uint32), JSON with the length of each value in its place, the values (see `values.ts`)
 *
 *     kind        request                               reply
 *     run         "run", operations                     tableVersion, results
 *     roll-call   "run", no rows, failed, reached       tableVersion, no row or one: "again", or "granted" or "conflict", limit, seats
 *     move        "move", entries, sentAt               clock, for each entry "hit", "miss" or "again"
 *     clear       "clear", no rows, prefix, view, ms    tableVersion, one row: "hit" or "again"
 *
 * An operation's row is its verb, key, number, ttl and value. A result's row is its outcome, number and value. The number is the
 * version, lease or age of that verb or outcome. A row ends before the number if that is 0 and the row has no value.
 */

import { NodeError } from "@hearsay/node/api/errors";
import { decodeValue } from "../../requests/node/value-codec.ts";
import {
  type Adoption,
  BATCH_ITEMS,
  MAX_KEY_LENGTH,
  MAX_VALUE_BYTES,
  type Message,
  type MovedEntry,
  type Operation,
  type Reply,
  type ReplyTo,
  type Result,
  type RollCallAnswer,
} from "./messages.ts";

const HEAD_BYTES = 4;
/** The index of the value in a row of a request, and of a reply. */
const IN_REQUEST = 4;
const IN_REPLY = 2;

const verbs = ["get", "claim", "set", "delete", "renew", "fill"] as const;
const outcomes = ["hit", "miss", "again", "silent", "conflict", "granted", "loading"] as const;
const adoptionOutcomes = { adopted: "hit", refused: "miss", again: "again" } as const;

type Row = readonly unknown[];
type RequestRow = readonly [verb: Operation["verb"], key: string, number?: number, ttl?: number, value?: string];
type ReplyRow = readonly [outcome: Result["outcome"], number?: number, value?: string];

export function packMessage(message: Message): Buffer {
  switch (message.kind) {
    case "run":
      return pack(["run", message.operations.map(operationRow)], IN_REQUEST);
    case "roll-call":
      return pack(["run", [], message.failed, message.reached], IN_REQUEST);
    case "move":
      return pack(["move", message.entries, message.sentAt], IN_REQUEST);
    case "clear":
      return pack(["clear", [], message.prefix, message.view, message.sparedMs], IN_REQUEST);
  }
}

export function packReply(reply: Reply): Buffer {
  switch (reply.kind) {
    case "run":
      return pack([reply.tableVersion, reply.results.map(resultRow)], IN_REPLY);
    case "roll-call":
      return pack([reply.tableVersion, answerRows(reply.answer)], IN_REPLY);
    case "move":
      return pack([reply.clock, reply.adoptions.map((adoption) => [adoptionOutcomes[adoption]])], IN_REPLY);
    case "clear":
      return pack([reply.tableVersion, [[reply.isDone ? "hit" : "again"]]], IN_REPLY);
  }
}

const requestRow = ({ verb, key }: Operation, number = 0, ttl = 0, value?: string): Row =>
  number === 0 && value === undefined ? [verb, key] : [verb, key, number, ttl, value];
const replyRow = (outcome: Result["outcome"], number = 0, value?: string): Row =>
  number === 0 && value === undefined ? [outcome] : [outcome, number, value];

function operationRow(operation: Operation): Row {
  switch (operation.verb) {
    case "set":
      return requestRow(operation, operation.version, operation.ttl, operation.value);
    case "delete":
      return requestRow(operation, operation.sparedMs);
    case "renew":
      return requestRow(operation, operation.lease);
    case "fill":
      return requestRow(operation, operation.lease, operation.ttl, operation.value);
    default:
      return requestRow(operation);
  }
}

function resultRow(result: Result): Row {
  switch (result.outcome) {
    case "hit":
    case "miss":
      return replyRow(result.outcome, result.newVersion ?? result.formerVersion, result.value);
    case "granted":
    case "loading":
      return replyRow(result.outcome, result.lease);
    case "conflict":
      return replyRow(result.outcome, result.currentVersion);
    default:
      return replyRow(result.outcome);
  }
}

function answerRows(answer: RollCallAnswer): Row[] {
  if (answer === "no-option") return [];
  if (answer === "refused") return [replyRow("again")];
  return [replyRow(answer.agrees ? "granted" : "conflict", answer.limit, answer.seats)];
}

function pack([label, rows, ...rest]: readonly [unknown, readonly Row[], ...unknown[]], valueAt: number): Buffer {
  const values: string[] = [];
  const bare = rows.map((row) => {
    const value = row[valueAt];
    if (typeof value !== "string") return row;
    values.push(value);
    return row.with(valueAt, value.length);
  });
  const json = JSON.stringify([label, bare, ...rest]);
  const length = Buffer.byteLength(json);
  const bytes = Buffer.allocUnsafe(values.reduce((sum, value) => sum + value.length, HEAD_BYTES + length));
  bytes.writeUInt32BE(length);
  let at = HEAD_BYTES + bytes.write(json, HEAD_BYTES);
  for (const value of values) at += bytes.write(value, at, "latin1");
  return bytes;
}

function check(isValid: boolean): asserts isValid {
  if (!isValid) throw new NodeError("BAD_VALUE", "received a malformed cache message");
}

function unpack(view: unknown, valueAt: number): [unknown, unknown[][], ...unknown[]] {
  check(ArrayBuffer.isView(view) && view.byteLength > HEAD_BYTES);
  const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength);
  let at = HEAD_BYTES + bytes.readUInt32BE();
  const fields = decodeValue(bytes.subarray(HEAD_BYTES, at));
  check(Array.isArray(fields) && Array.isArray(fields[1]) && fields[1].length <= BATCH_ITEMS);
  for (const row of fields[1]) {
    check(Array.isArray(row));
    if (row.length <= valueAt) continue;
    const length = row[valueAt];
    check(length === null || (Number.isInteger(length) && length >= 0 && length <= MAX_VALUE_BYTES));
    row[valueAt] = length === null ? undefined : bytes.toString("latin1", at, at + length);
    at += length ?? 0;
  }
  check(at === bytes.length);
  return fields as [unknown, unknown[][]];
}

const isNumber = Number.isFinite;
const isKey = (key: unknown) => typeof key === "string" && key.length <= MAX_KEY_LENGTH;
const isMoved = ([key, ttl, idleMs, lease]: unknown[]) => isKey(key) && [ttl, idleMs, lease].every(isNumber);
const isReplyRow = ([outcome, number = 0]: Row) => outcomes.includes(outcome as never) && isNumber(number);

/** @throws NodeError BAD_VALUE */
export function readMessage(bytes: unknown): Message {
  const [label, rows, ...rest] = unpack(bytes, IN_REQUEST);
  if (label === "run" && rest.length === 0) return { kind: "run", operations: rows.map(readOperation) };
  if (label === "run") {
    const [failed, reached] = rest;
    check(rows.length === 0 && Array.isArray(failed) && failed.every(isKey) && isNumber(reached));
    return { kind: "roll-call", failed, reached: reached as number };
  }
  if (label === "move") {
    const [sentAt] = rest;
    check(rows.every(isMoved) && isNumber(sentAt));
    return { kind: "move", entries: rows as unknown as MovedEntry[], sentAt: sentAt as number };
  }
  const [prefix, view, sparedMs] = rest;
  check(label === "clear" && isKey(prefix) && isKey(view) && isNumber(sparedMs));
  return { kind: "clear", prefix: prefix as string, view: view as string, sparedMs: sparedMs as number };
}

function readOperation(row: Row): Operation {
  const [verb, key, number = 0, ttl = 0, value] = row as RequestRow;
  check(verbs.includes(verb) && isKey(key) && isNumber(number) && isNumber(ttl));
  switch (verb) {
    case "set":
      return { verb, key, version: number, ttl, value };
    case "delete":
      return { verb, key, sparedMs: number };
    case "renew":
      return { verb, key, lease: number };
    case "fill":
      return { verb, key, lease: number, ttl, value };
    default:
      return { verb, key };
  }
}

/** @throws NodeError BAD_VALUE */
export function readReply<M extends Message>(bytes: unknown, message: M): ReplyTo<M> {
  const [label, rows] = unpack(bytes, IN_REPLY);
  check(isNumber(label) && rows.every(isReplyRow));
  return replyOf(message, label as number, rows as unknown as ReplyRow[]) as ReplyTo<M>;
}

function replyOf(message: Message, label: number, rows: readonly ReplyRow[]): Reply {
  const { kind } = message;
  switch (kind) {
    case "run": {
      const { operations } = message;
      check(rows.length > 0 || operations.length === 0);
      return { kind, tableVersion: label, results: rows.map((row, i) => readResult(row, operations[i], label)) };
    }
    case "roll-call":
      return { kind, tableVersion: label, answer: readAnswer(rows[0]) };
    case "move":
      check(rows.length > 0 || message.entries.length === 0);
      return { kind, clock: label, adoptions: rows.map(readAdoption) };
    case "clear":
      return { kind, tableVersion: label, isDone: rows[0]?.[0] === "hit" };
  }
}

function readResult(
  [outcome, number = 0, value]: ReplyRow,
  asked: Operation | undefined,
  tableVersion: number,
): Result {
  switch (outcome) {
    case "hit":
    case "miss":
      if (asked?.verb === "get" || asked?.verb === "claim") return { outcome, value, tableVersion };
      if (asked?.verb === "set") return { outcome, newVersion: number, tableVersion };
      return { outcome, formerVersion: number, tableVersion };
    case "granted":
    case "loading":
      return { outcome, lease: number, tableVersion };
    case "conflict":
      return { outcome, currentVersion: number, tableVersion };
    default:
      return { outcome, tableVersion };
  }
}

function readAnswer(row: ReplyRow | undefined): RollCallAnswer {
  if (!row) return "no-option";
  const [outcome, limit = 0, seats] = row;
  return outcome === "again" ? "refused" : { agrees: outcome === "granted", limit, seats };
}

function readAdoption([outcome]: ReplyRow): Adoption {
  if (outcome === "hit") return "adopted";
  return outcome === "again" ? "again" : "refused";
}
