/** `hearsay top`: the member list of an agent, live. Without a terminal, it prints each change as a line. */

import { setTimeout as sleep } from "node:timers/promises";
import { withHearsayAgent } from "../client/hearsay-agent.ts";
import { serverOf, withAgent } from "../client/rpc-connection.ts";
import { printable } from "../output.ts";
import { type Call, CommandError } from "../spec.ts";
import { columnsOf } from "../terminal-line.ts";
import { clock } from "../time-text.ts";
import { Choice } from "./top/choice.ts";
import { MemberWatch, statusOf } from "./top/member-watch.ts";
import { changeText, listed, topLines } from "./top/screen.ts";
import { Terminal } from "./top/terminal.ts";
import { whyText } from "./why.ts";

/** Time between two reads of the member list: ms. Lower values show changes sooner, at the cost of more work for the agent. */
const INTERVAL_MS = 1000;
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/** After three intervals without an answer, the list counts as outdated: ms. */
const SILENCE_MS = 3000;
const NO_ANSWER = "The agent is not responding. Retrying; showing the last known members.";

export async function run(call: Call): Promise<number> {
  const { io } = call;
  const ending = new AbortController();
  const end = () => (ending.signal.aborted ? process.exit(1) : ending.abort());
  for (const signal of SIGNALS) process.on(signal, end);
  const isLive = io.ownsProcess === true && process.stdout.isTTY && io.env.TERM !== "dumb";
  try {
    await (isLive ? showScreen(call, ending) : printChanges(call, ending.signal));
    return 0;
  } finally {
    for (const signal of SIGNALS) process.off(signal, end);
  }
}

async function showScreen(call: Call, ending: AbortController): Promise<void> {
  const watch = new MemberWatch();
  let problem: string | undefined;
  const choice = new Choice();
  let terminal: Terminal | undefined;
  const draw = () => {
    const agent = serverOf(call);
    terminal?.draw(topLines({ watch, agent, now: new Date(), problem, choice }, terminal.width, terminal.height));
  };
  const explain = async (name: string) => {
    const text = await withHearsayAgent(call, "Error", "cannot explain a member's status", (client) =>
      client.why(name, { signal: ending.signal }),
    ).then(
      (explanation) => {
        // `wrap` counts characters, so wide ones need spare columns.
        const { summary } = explanation;
        return whyText(explanation, Math.max(30, terminal!.width - 1 - columnsOf(summary) + summary.length));
      },
      (error: Error) => printable(error.message),
    );
    if (choice.why !== undefined && choice.name === name) choice.why = text.trimEnd().split("\n");
    draw();
  };
  const onKey = (key: string) => {
    const wish = choice.press(
      key,
      listed(watch, choice.filter).map(({ name }) => name),
    );
    if (wish === "quit") ending.abort();
    else if (wish === "why") void explain(choice.name!);
    draw();
  };
  process.stdout.on("resize", draw);
  try {
    await follow(call, watch, ending.signal, (changes, reason) => {
      // The screen opens after the first answer, so that an error before it stays visible.
      terminal ??= new Terminal(process.stdin, process.stdout, onKey);
      problem = reason;
      if (choice.why !== undefined && changes.some(({ name }) => name === choice.name)) void explain(choice.name!);
      draw();
    });
  } finally {
    process.stdout.off("resize", draw);
    terminal?.[Symbol.dispose]();
  }
}

async function printChanges(call: Call, signal: AbortSignal): Promise<void> {
  const watch = new MemberWatch();
  const line = (text: string) => call.io.out(`${clock(new Date())}  ${text}\n`);
  let isFirst = true;
  let last: string | undefined;
  await follow(call, watch, signal, (changes, problem) => {
    if (isFirst) for (const member of watch.members) line(`${printable(member.name)}: ${statusOf(member)}`);
    isFirst = false;
    for (const change of changes) line(changeText(change));
    if (problem !== last) line(problem ?? "The agent is responding again.");
    last = problem;
  });
}

type Follower = (changes: ReturnType<MemberWatch["update"]>, problem: string | undefined) => void;

/** Asks for the members until the signal aborts. Rejects only if the first connection fails. */
async function follow(call: Call, watch: MemberWatch, signal: AbortSignal, notify: Follower): Promise<void> {
  for (let hasConnected = false; !signal.aborted; ) {
    try {
      await withAgent(call, "Error retrieving members", async (client) => {
        while (!signal.aborted) {
          const silence = setTimeout(() => hasConnected && notify([], NO_ANSWER), SILENCE_MS);
          const members = await client.members({ signal }).finally(() => clearTimeout(silence));
          const changes = watch.update(members, new Date());
          hasConnected = true;
          notify(changes, undefined);
          await pause(signal);
        }
      });
    } catch (error) {
      if (signal.aborted) return;
      if (!hasConnected || !(error instanceof CommandError)) throw error;
      notify([], NO_ANSWER);
      await pause(signal);
    }
  }
}

const pause = (signal: AbortSignal) => sleep(INTERVAL_MS, undefined, { signal }).catch(() => {});
