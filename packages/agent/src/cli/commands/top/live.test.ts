/** `hearsay top` on a terminal, with the keys that a user presses, and when the agent stops answering. */
import { PassThrough } from "node:stream";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { main } from "../../../../test/composed.ts";
import { TestHost } from "../../../../test/host.ts";
import { memberRecord, showMembers } from "../../../../test/members.ts";
import { withoutWaits } from "../../../../test/sleeps.ts";
import { RpcClient, RpcError } from "../../../rpc/client/client.ts";
import { RpcServer } from "../../../rpc/server.ts";

let server: RpcServer;
let out: string;
beforeEach(async () => {
  out = "";
  const names = Array.from({ length: 30 }, (_, i) => `n${i + 10}`);
  const host = await TestHost.start("n10");
  showMembers(
    host.node,
    names.map((name) => memberRecord(name)),
  );
  server = await RpcServer.listen(host, { host: "127.0.0.1", port: 0 });
});
afterEach(async () => {
  vi.restoreAllMocks();
  await server.close();
});

const run = (ownsProcess: boolean) =>
  main(["top", `-rpc-addr=127.0.0.1:${server.port}`], {
    out: (text) => void (out += text),
    err: (text) => void (out += text),
    env: {},
    ownsProcess,
  });

test("keys move through the list, filter it and show why, and q gives the terminal back", async () => {
  const input = Object.assign(new PassThrough(), { isTTY: true, setRawMode: () => {} });
  const output = Object.assign(new PassThrough(), { isTTY: true, columns: 80, rows: 12 });
  vi.spyOn(process, "stdin", "get").mockReturnValue(input as never);
  vi.spyOn(process, "stdout", "get").mockReturnValue(output as never);
  let written = "";
  output.on("data", (bytes) => (written += bytes));
  const running = run(true);
  /** First and last visible member, and the last line. */
  const view = () => {
    const frame = written.slice(written.lastIndexOf("\x1b[H"));
    const names = [...frame.matchAll(/n\d\d(?= )/g)].map(([name]) => name);
    return [names[0], names.at(-1), /\d+ more below/.exec(frame)?.[0]];
  };
  await expect.poll(view).toEqual(["n10", "n16", "23 more below"]);
  const press = async (...keys: string[]) => {
    input.emit("data", Buffer.from(keys.join("")));
    await new Promise(setImmediate);
    return view();
  };
  const [up, down, pageUp, pageDown] = ["\x1b[A", "\x1b[B", "\x1b[5~", "\x1b[6~"] as const;
  expect(await press(down, down, down, down, down)).toEqual(["n12", "n18", "21 more below"]);
  expect(await press(pageDown, up)).toEqual(["n21", "n27", "12 more below"]);
  expect(await press(pageDown, pageDown, pageDown)).toEqual(["n33", "n39", undefined]);
  // While a filter is typed, q is a letter.
  expect(await press("/", "q")).toEqual([undefined, undefined, undefined]);
  expect(await press("\x7f", "ALIVE n2", "\r")).toEqual(["n20", "n26", "3 more below"]);
  const why = vi.spyOn(RpcClient.prototype, "why");
  why.mockImplementation(async (name) => ({ name, summary: `all about ${name}.`, member: undefined, evidence: [] }));
  await press(down, "\r");
  await expect.poll(() => written).toContain("all about n21.");
  why.mockRejectedValue(new RpcError("REFUSED", "Unsupported command"));
  await press("\r", "\r");
  await expect.poll(() => written).toContain("this agent cannot explain a member's status");
  await press("\x1b", "\x1b");
  expect(await press(pageUp, pageUp)).toEqual(["n10", "n16", "23 more below"]);
  output.rows = 15;
  output.emit("resize");
  expect(await press()).toEqual(["n10", "n19", "20 more below"]);
  input.emit("data", Buffer.from("q"));
  expect(await running).toBe(0);
  expect([output.listenerCount("resize"), process.listenerCount("SIGINT"), out]).toEqual([0, 0, ""]);
});

test("without a terminal: a line when the agent does not answer, and when it answers again", async () => {
  const { members } = RpcClient.prototype;
  let calls = 0;
  vi.spyOn(RpcClient.prototype, "members").mockImplementation(function (this: RpcClient) {
    calls++;
    if (calls === 5) process.emit("SIGTERM");
    return calls === 2 || calls === 3 ? Promise.reject(new RpcError("CLOSED", "gone")) : members.call(this);
  });
  const waits: number[] = [];
  using _ = withoutWaits(waits);
  expect(await run(false)).toBe(0);
  const lines = out
    .trim()
    .split("\n")
    .map((line) => line.slice(10));
  expect(lines.slice(29)).toEqual([
    "n39: alive",
    "The agent is not responding. Retrying; showing the last known members.",
    "The agent is responding again.",
  ]);
  expect(waits.slice(0, 4)).toEqual([1000, 1000, 1000, 1000]);
});
