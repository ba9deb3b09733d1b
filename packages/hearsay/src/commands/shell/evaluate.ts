/** The two ways in which `hearsay shell` runs code: one expression with JSON output, and the REPL of Node.js. */

import { once } from "node:events";
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { inspect } from "node:util";
import type { Io } from "@hearsay/agent/cli/spec";

/** Prints one line, or one for each item of an asynchronous iterable. */
export async function printExpression(expression: string, io: Io): Promise<void> {
  const evaluate = new Function(`return (async () => (${expression.replace(/;\s*$/, "")}\n))()`);
  const result: unknown = await evaluate();
  const values = Symbol.asyncIterator in Object(result) ? (result as AsyncIterable<unknown>) : [result];
  for await (const value of values)
    await new Promise((written) => io.out(`${JSON.stringify(value, asJson) ?? "null"}\n`, written));
}

function asJson(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (value instanceof Map) return Object.fromEntries(value);
  const isIterable = typeof value === "object" && value !== null && Symbol.iterator in value;
  return isIterable ? Array.from(value as Iterable<unknown>) : value;
}

/** Resolves at `.exit`, or at the end of the input. Piped input rejects at its first error. */
export async function runRepl(): Promise<unknown> {
  const { start } = await import("node:repl");
  if (process.stdin.isTTY) {
    // With a listener, Ctrl-C in an endless loop would end the process instead of the loop.
    process.removeAllListeners("SIGINT");
    return once(start({ prompt: "hearsay> ", useGlobal: true, breakEvalOnSigint: true }), "exit");
  }
  // The REPL would run piped lines concurrently, and exit during an `await`. Each line therefore waits for its prompt.
  const input = new PassThrough();
  let isUnfinished = false;
  const writer = (result: unknown) => {
    isUnfinished = false;
    return inspect(result);
  };
  const server = start({ prompt: "", useGlobal: true, input, output: process.stdout, terminal: false, writer });
  const feed = async () => {
    for await (const line of createInterface({ input: process.stdin })) {
      isUnfinished ||= line.trim() !== "";
      await new Promise((prompted) => {
        server.displayPrompt = prompted;
        input.write(`${line}\n`);
      });
      if (server.lastError !== undefined) throw server.lastError;
    }
    if (isUnfinished) throw new Error("The input ends within a statement, which has not run");
  };
  return Promise.race([feed(), once(server, "exit")]);
}
