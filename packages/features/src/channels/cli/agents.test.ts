/** Channels among real agents, by the command line: the transcripts in docs/agent/commands.md. */
import { readFileSync } from "node:fs";
import { afterEach, expect, test } from "vitest";
import { loopback } from "../../../../../tests/loopback.ts";
import { agent, cli, endAgents, ok, signal } from "../../../../agent/test/running-agents.ts";

afterEach(endAgents);

interface Typed {
  readonly words: readonly string[];
  readonly out: string;
}

/** The commands in the section on `hearsay channel`, each with its output. */
function transcripts(): readonly Typed[] {
  const page = readFileSync(new URL("../../../../../docs/agent/commands.md", import.meta.url), "utf8");
  const [, section = ""] = /^## hearsay channel\n(.*?)^## /ms.exec(page) ?? [];
  return [...section.matchAll(/^\$ hearsay (.*)\n((?:(?!\$|```).*\n)*)/gm)].map(([, line, out]) => ({
    words: [...line!.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word),
    out: out!,
  }));
}

test("messages of two agents reach a listener as documented", async () => {
  const first = await agent("-node=web-1", `-bind=${loopback}:0`);
  const second = await agent("-node=web-2", `-bind=${loopback}:0`, `-join=${first.gossip}`);
  await expect.poll(() => ok("alive", `-rpc-addr=${first.rpc}`)).toContain("web-2");
  const at = ([command, verb, ...words]: readonly string[]) => {
    const isSecond = words[0]?.startsWith("-rpc-addr=");
    return [command!, verb!, `-rpc-addr=${(isSecond ? second : first).rpc}`, ...words.slice(isSecond ? 1 : 0)];
  };
  const typed = transcripts();
  const listening = typed.filter(({ words }) => words[1] === "listen");
  const publishing = typed.filter(({ words }) => words[1] === "publish");
  expect([listening.length, publishing.length]).toEqual([1, 2]);
  const listener = cli(...at(listening[0]!.words));
  const probe = async () => {
    await ok("channel", "publish", `-rpc-addr=${second.rpc}`, "invalidate", "probe");
    return listener.out;
  };
  await expect.poll(probe).toContain("probe");
  for (const { words, out } of publishing) expect(await ok(...at(words))).toBe(out);
  const printed = () => listener.out.replaceAll(/^.* {2}probe\n/gm, "");
  await expect.poll(printed).toBe(listening[0]!.out);
  signal("SIGINT");
  expect([await listener.code, listener.err]).toEqual([0, ""]);
});
