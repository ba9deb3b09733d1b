/** The table of values in docs/start/guarantees.md says what each feature does with each kind of value. */
import { readFileSync } from "node:fs";
import { inspect, isDeepStrictEqual } from "node:util";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";

const page = readFileSync(new URL("../../docs/start/guarantees.md", import.meta.url), "utf8");
const [header, , ...rows] = /^## Values$.*?^(\|.*?)\n\n/ms
  .exec(page)![1]!
  .split("\n")
  .map((line) => line.slice(2, -2).split(" | "));

class Point {
  readonly x = 1;
}
const circular: Record<string, unknown> = {};
circular.self = circular;

/** The values that each row stands for. */
const samples: Record<string, readonly unknown[]> = {
  "`Buffer`, `Uint8Array`": [Buffer.of(7), Uint8Array.of(7)],
  "Bytes inside an object": [{ inner: Buffer.of(7) }, { inner: Uint8Array.of(7) }],
  "Another typed array, `ArrayBuffer`": [Int8Array.of(7), Uint8Array.of(7).buffer],
  "`Date`": [new Date(0), { inner: new Date(0) }],
  "Object with `toJSON`": [{ toJSON: () => "converted" }],
  "Instance of a class": [new Point()],
  "`Set`, `Map`": [new Set([1]), new Map([[1, 2]]), { inner: new Set([1]) }],
  "`NaN`, `Infinity`": [Number.NaN, { inner: Number.POSITIVE_INFINITY }],
  "`bigint`, circular object": [1n, circular],
  "`undefined`": [undefined],
  "Property that is `undefined`": [{ kept: 1, absent: undefined }],
};

/** The table's words for the values that can arrive. The comparison includes the prototype. */
const arrivals: readonly (readonly [string, unknown])[] = [
  ["a `Uint8Array`", Uint8Array.of(7)],
  ["a `Buffer`", Buffer.of(7)],
  ["a string", "1970-01-01T00:00:00.000Z"],
  ["its result", "converted"],
  ["a plain object", { x: 1 }],
  ["`{}`", {}],
  ["`null`", null],
  ["`undefined`", undefined],
  ["omitted", { kept: 1 }],
];

function wordsFor(received: unknown): string {
  const isRead = (value: unknown) => [value, { inner: value }].some((form) => isDeepStrictEqual(received, form));
  return arrivals.find(([, value]) => isRead(value))?.[0] ?? inspect(received);
}

/** Sends a value to the other member, and resolves to the table's words for the outcome. The features' types forbid some samples. */
type Route = (value: never) => Promise<string>;

const wordsForError = (refusal: string) => (error: { code?: string }) =>
  error.code === refusal ? "refused" : String(error);

/** Starts two members, and returns the routes of each column. */
async function startRoutes() {
  const pool = await createTestPool(2);
  onTestFinished(() => pool.close());
  const [sender, receiver] = [pool.nodes[0]!, pool.nodes[1]!];
  const options = { name: "values", maxBytes: 1_000_000 };
  const [writer, reader] = [createCache(sender, options), createCache(receiver, options)];
  const messages = receiver.channel("values").subscribe();
  let handled: unknown;
  receiver.handle("take", (value) => void (handled = value));
  receiver.handle("give", () => handled);
  await pool.until(messages.ready);
  await pool.advance("5s");

  async function send(call: Promise<unknown>, read: () => unknown): Promise<string> {
    const refusal = await pool.until(call).then(() => undefined, wordsForError("BAD_VALUE"));
    if (refusal !== undefined) return refusal;
    await pool.advance("2s");
    return wordsFor(await pool.until(Promise.resolve(read())));
  }
  const routes: Record<string, readonly Route[]> = {
    "Replicated key, own or shared": [
      (value) => send(sender.state.set("key", value), () => receiver.state.of(sender.name).get("key")),
      (value) => send(sender.shared.set("key", value), () => receiver.shared.get("key")),
    ],
    Channel: [
      (value) => send(sender.channel("values").publish(value), async () => (await messages.next()).value.value),
    ],
    "Request and reply": [
      (value) => send(sender.request(receiver.name, "take", value), () => handled),
      (value) => {
        handled = value;
        return pool.until(sender.request(receiver.name, "give")).then(wordsFor, wordsForError("HANDLER_FAILED"));
      },
    ],
    Cache: [
      async (value) => {
        await pool.until(writer.set("key", "earlier"));
        return send(writer.set("key", value), () => reader.get("key"));
      },
    ],
  };
  return routes;
}

test("each row has samples", () => {
  expect(rows.map(([kind]) => kind)).toEqual(Object.keys(samples));
});

test.each(header!.slice(1))("the column %s", async (column) => {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const routes = (await startRoutes())[column]!;
  for (const row of rows) {
    const cell = row[header!.indexOf(column)]!;
    const [words, remark] = cell.replace("deletes the key", "`undefined`").split(", ");
    warn.mockClear();
    for (const value of samples[row[0]!]!)
      for (const route of routes) expect(await route(value as never), inspect(value)).toBe(words);
    expect(warn, cell).toHaveBeenCalledTimes(remark === "with one warning" ? 1 : 0);
  }
});
