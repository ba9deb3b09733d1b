/** Runs the worker of the guide to sharding as printed, in three processes, against the built package in `dist`. */
import { once } from "node:events";
import { rendezvous } from "hearsay";
import { expect, test } from "vitest";
import { needsUnix } from "../../tests/needs.ts";
import { mayEnd, waitFor } from "../harness.ts";
import { printedPrograms, shows, type Terminal, textAfter } from "./printed-programs.ts";

const { save, saveBeside, start, startIn } = printedPrograms("sharded-worker");
const text = textAfter("docs/guides/sharding.md", "worker.mjs");
const unix = needsUnix("signals");
const feeds: string[] = JSON.parse(/const feeds = (.*);/.exec(text)![1]!);
/** Longest wait for a step: ms. The pool declares a stopped process failed only after many seconds. */
const STEP_MS = 90_000;

/** Prints the results after each change. At SIGUSR2 it leaves, as a script does at its end. */
const reader = `
  import { createNode } from "hearsay";
  import { optionsFromEnv } from "hearsay/app";
  const node = await createNode(optionsFromEnv());
  const result = (feed) => ({ ...node.shared.get("feeds/" + feed), polls: Number(node.counter("polls/" + feed).value()) });
  let shown;
  setInterval(() => {
    const results = JSON.stringify(${JSON.stringify(feeds)}.map(result));
    if (results !== shown) console.log((shown = results));
  }, 100).unref();
  process.on("SIGUSR2", () => node.leave());`;

const all = new Map<string, Terminal>();
const running = new Set<string>();
const outputOf = (name: string) => all.get(name)!.output;
const ownerOf = (feed: string, names = running) => rendezvous(feed, [...names], 1)[0]!;
const savesIn = (output: string, feed: string) => output.split(`saved ${feed}\n`).length - 1;
const savesOf = (feed: string) => [...all.values()].reduce((sum, { output }) => sum + savesIn(output, feed), 0);
const until = (condition: () => boolean) =>
  waitFor(condition, STEP_MS, () => Array.from(all, ([name, { output }]) => `${name}:\n${output}`).join("\n"));

function pollsIn(output: string): { feed: string; round: number }[] {
  const lines = output.matchAll(/^polling (\w+), round (\d+)\n/gm);
  return Array.from(lines, ([, feed, round]) => ({ feed: feed!, round: Number(round) }));
}

const isPolling = (name: string) =>
  pollsIn(outputOf(name)).length > feeds.reduce((sum, feed) => sum + savesIn(outputOf(name), feed), 0);

/** Returns a function that reads what a worker has printed since this call. */
function fromNow(): (name: string) => string {
  const lengths = new Map(Array.from(all, ([name, { output }]) => [name, output.length]));
  return (name) => outputOf(name).slice(lengths.get(name));
}

function startWorker(name: string): void {
  all.set(name, start("worker.mjs", name));
  running.add(name);
}

async function stopWorker(name: string): Promise<void> {
  const { child } = all.get(name)!;
  running.delete(name);
  child.kill("SIGTERM");
  expect(await once(child, "close"), outputOf(name)).toEqual([0, null]);
  expect(isPolling(name), outputOf(name)).toBe(false);
  expect(outputOf(name)).toMatch(/^((polling|saved) .*\n)+$/);
}

/** Waits until each feed has been polled anew, and saved, by its owner among these workers. Returns the output meanwhile. */
async function untilOwnersPoll(names = running) {
  const since = fromNow();
  const isSaved = (feed: string) =>
    new RegExp(`polling ${feed},.*saved ${feed}\n`, "s").test(since(ownerOf(feed, names)));
  await until(() => feeds.every(isSaved));
  return since;
}

/** Waits for a round in which the workers poll only their own feeds. */
async function untilSplit(): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const foreign = foreignPolls(await untilOwnersPoll());
    if (foreign.length === 0 || attempt === 5) return expect(foreign).toEqual([]);
  }
}

function foreignPolls(since: (name: string) => string) {
  return [...running].flatMap((name) => pollsIn(since(name)).filter(({ feed }) => ownerOf(feed) !== name));
}

async function startReader(): Promise<Terminal> {
  const terminal = startIn("worker.mjs", "node reader.mjs");
  await shows(terminal, "polledBy");
  return terminal;
}

test("three workers through a common start, a script's visit, a pause and a rolling deploy", unix, async () => {
  save("worker.mjs", text);
  saveBeside("worker.mjs", "reader.mjs", reader);
  const [old, next] = [
    ["alice", "bob", "carol"],
    ["dave", "erin", "frank"],
  ];
  for (const name of old) startWorker(name);
  await untilSplit();

  const sinceVisit = fromNow();
  const visitor = await startReader();
  await untilOwnersPoll();
  mayEnd(visitor.child).kill("SIGUSR2");
  expect(await once(visitor.child, "close"), visitor.output).toEqual([0, null]);
  expect(foreignPolls(sinceVisit)).toEqual([]);

  // The worker stops between two rounds, so its timer is the first thing to run when it resumes.
  const paused = ownerOf(feeds[0]!);
  await until(() => isPolling(paused));
  await until(() => !isPolling(paused));
  all.get(paused)!.child.kill("SIGSTOP");
  const others = new Set(old.filter((name) => name !== paused));
  await untilOwnersPoll(others);
  const saves = new Map(feeds.map((feed) => [feed, savesOf(feed)]));
  await untilOwnersPoll(others);
  const sinceResume = fromNow();
  all.get(paused)!.child.kill("SIGCONT");
  await untilSplit();
  // A poll with an old round has begun before the worker heard from the members that had taken its feeds.
  expect(pollsIn(sinceResume(paused)).filter(({ feed, round }) => round <= saves.get(feed)!)).toEqual([]);

  for (const [i, name] of old.entries()) {
    startWorker(next[i]!);
    await until(() => isPolling(next[i]!) && isPolling(name));
    await stopWorker(name);
  }
  await untilSplit();

  const heir = await startReader();
  const owners = feeds.map((feed) => ownerOf(feed));
  await Promise.all(next.map(stopWorker));
  const results = feeds.map((feed, i) => {
    const { round } = pollsIn(outputOf(owners[i]!)).findLast((poll) => poll.feed === feed)!;
    return { round, polledBy: owners[i], polls: savesOf(feed) };
  });
  await expect.poll(() => JSON.parse(heir.output.split("\n").at(-2)!)).toEqual(results);
});
