/**
 * What each command prints, and its exit code, if its agent fails. After an intended change, `npm test -- cli/commands/unreliable -u`
 * writes the new record.
 */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { COMMAND_SPECS, main } from "../../../test/composed.ts";
import { encode } from "../../rpc/messages/messages.ts";
import { RPC_FLAGS } from "../client/rpc-connection.ts";
import type { CommandSpec } from "../spec.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-unreliable-"));
const file = join(folder, "notes");
/** Answers a request. The first one after the handshake and the authentication has the number 2. */
let answer: (socket: Socket, seq: number, request: string) => void;
const server = createServer((socket) => {
  let seq = 0;
  socket.on("error", () => {});
  socket.on("data", (request) => {
    if (seq < 2) socket.write(encode({ Error: "", Seq: seq }));
    else answer(socket, seq, request.toString("latin1"));
    seq++;
  });
});

beforeAll(async () => {
  writeFileSync(file, "some notes\n");
  await once(server.listen(0, "127.0.0.1"), "listening");
});
afterAll(() => {
  server.close();
  rmSync(folder, { recursive: true });
});

/** Output and exit code. Error output begins with `!`. */
async function run(words: readonly string[]): Promise<string> {
  let printed = "";
  const out = (text: string) => void (printed += text);
  const err = (text: string) => void (printed += text === "" ? "" : `! ${text}`);
  const env = { HEARSAY_RPC_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  const code = await main(words, { out, err, env });
  return `${printed}exit code ${code}\n`;
}

const unreadable = (socket: Socket) => void socket.write(Uint8Array.of(0xc1));
const hangUp = (socket: Socket) => void socket.end();

/** Flags without which a command sends no request. */
const FLAGS: Readonly<Record<string, string>> = { keys: "-list", tags: "-set=a=b" };

/** A command line with all arguments that the command can have. */
function wordsFor({ name, args = "" }: CommandSpec): string[] {
  const values = args.split(" ").filter((word) => word !== "" && word !== "[FILE]");
  const flag = FLAGS[name] === undefined ? [] : [FLAGS[name]];
  return [
    ...name.split(" "),
    ...flag,
    ...values.map((word) => (word === "FILE" ? file : /VALUE|N\]/.test(word) ? "1" : "x")),
  ];
}

test("the agent answers with an error, answers with invalid bytes, or closes the connection", async () => {
  const refuse: typeof answer = (socket, seq, request) => {
    socket.write(encode({ Error: "no\nway", Seq: seq }));
    // The errors of these commands have a body.
    if (/join|list-keys/.test(request)) socket.write(encode({}));
  };
  const asking = COMMAND_SPECS.flatMap((spec) => spec.verbs ?? [spec]).filter(({ flags }) =>
    flags.includes(RPC_FLAGS[0]!),
  );
  let record = "";
  for (const words of asking.map(wordsFor)) {
    record += `$ hearsay ${words.join(" ").replace(folder, "FOLDER")}\n`;
    for (answer of [refuse, unreadable, hangUp]) record += await run(words);
  }
  await expect(record).toMatchFileSnapshot("unreliable-agent.txt");
});

const NO_AGENT = "the program at this address is not a Serf or Hearsay agent (invalid MessagePack type byte 0xc1)";
const ENDED = "ended because the agent left the pool, was stopped, or crashed";

test.each([
  ["monitor", 2, `! Error starting monitor: ${NO_AGENT}\n`, `! The monitor ${ENDED}\n`],
  ["state watch", 1, `! Error starting watch: ${NO_AGENT}\n`, `! The watch ${ENDED}\n`],
  ["channel listen x", 1, `! Error listening to "x": ${NO_AGENT}\n`, `! The subscription ${ENDED}\n`],
  [
    ...(["query x", 1, `Query 'x' dispatched\n! Error sending query: ${NO_AGENT}\n`] as const),
    "Query 'x' dispatched\n! Error sending query: the agent closed the connection\n",
  ],
])("%s: an agent that fails after it has accepted %i requests", async (line, requests, afterUnreadable, afterEnd) => {
  const failLater = (fail: (socket: Socket) => void) => (socket: Socket, seq: number) => {
    socket.write(encode({ Error: "", Seq: seq }));
    if (seq === 1 + requests) fail(socket);
  };
  answer = failLater(unreadable);
  expect(await run(line.split(" "))).toBe(`${afterUnreadable}exit code 1\n`);
  answer = failLater(hangUp);
  expect(await run(line.split(" "))).toBe(`${afterEnd}exit code 1\n`);
  expect(process.listenerCount("SIGINT")).toBe(0);
});
