import { NodeError } from "hearsay";
import { afterEach, expect, test, vi } from "vitest";
import { EVENT_COMMANDS } from "./commands/event-commands.ts";
import { encode } from "./messages/messages.ts";

afterEach(() => vi.useRealTimers());

test("an event waits 8 s for space in the queue, or until its client has gone", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const userEvent = (_name: string, _payload: Uint8Array, { signal }: { readonly signal: AbortSignal }) =>
    new Promise((_, reject) =>
      signal.addEventListener("abort", () => reject(new NodeError("ABORTED", "the call was aborted"))),
    );
  const client = new AbortController();
  const context = { host: { node: { userEvent } }, gone: client.signal } as never;
  const body = encode({ Name: "x", Payload: new Uint8Array(0), Coalesce: false });
  const command = new Map(EVENT_COMMANDS).get("event")!;
  let answer: unknown;
  const send = () => Promise.resolve(command.run(context, body, 1n)).then((result) => (answer = result));
  void send();
  await vi.advanceTimersByTimeAsync(7999);
  expect(answer).toBeUndefined();
  await vi.advanceTimersByTimeAsync(1);
  expect(answer).toEqual({ error: "User event queue is full" });
  const second = send();
  client.abort();
  expect([await second, vi.getTimerCount()]).toEqual([{ error: "User event queue is full" }, 0]);
});
