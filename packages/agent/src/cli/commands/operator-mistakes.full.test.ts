/** An operator learns the remedy for a flag in another command's form, and for a file that the agent cannot write. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, expect, onTestFinished, test } from "vitest";
import { agent, cli, endAgents, failure } from "../../../test/running-agents.ts";

afterEach(endAgents);

const AGENT = ["agent", "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"];

test.each([
  [["agent", "--name", "web-1"], "unknown flag -name; did you mean -node?"],
  [["agent", "-seeds=a"], "unknown flag -seeds; did you mean -join?"],
  [["device", "-node=d"], "unknown flag -node; did you mean -name?"],
  [["shell", "-join=a"], "unknown flag -join; did you mean -seeds?"],
  [["agent", "--port", "7001"], "unknown flag -port; did you mean -bind=HOST:PORT?"],
  [["members", "-host=a"], "unknown flag -host; did you mean -rpc-addr=HOST:PORT?"],
  [["agent", "-peers=a"], "unknown flag -peers; did you mean -join?"],
  [["agent", "-secret=a"], "unknown flag -secret; did you mean -encrypt?"],
  [["publish", "greetings", "hello"], 'too many arguments: hello; did you mean "channel publish"?'],
  [["agent", "agent.json"], "too many arguments: agent.json; did you mean -config-file=agent.json?"],
  [["members", "web-1"], "did you mean -name=web-1?"],
  [["members", "failed"], "did you mean -status=failed?"],
  [["members", "role=db"], "did you mean -tag role=db?"],
  [["members", "-detailed", "true"], /too many arguments: true(?!; did)/],
  [["alive", "role=db"], "did you mean -tag role=db?"],
  [["leave", "web-2"], 'did you mean "force-leave web-2"'],
  [["tags", "role=db"], "did you mean -set role=db?"],
  [["plan", "1000"], "did you mean -nodes=1000?"],
  [["lab", "8080"], "did you mean -port=8080?"],
  [["shell", "node.members()"], "did you mean -e EXPRESSION"],
  [["agent", "-config", "agent.json"], "unknown flag -config; did you mean -config-file?"],
  [["members", "-json"], "unknown flag -json; did you mean -format=json?"],
  [["leave", "-json"], /unknown flag -json(?!; did)/],
  [["plan", "-format=json"], "unknown flag -format; did you mean -json?"],
  [["plan", "-members=100"], "unknown flag -members; did you mean -nodes?"],
  [["plan", "-fanout=4"], "unknown flag -fanout; did you mean -gossip-nodes?"],
  [["query", "-name=q"], /unknown flag -name(?!; did)/],
  [[...AGENT, "-join=a,b"], /-join must be a single address.*; repeat the flag/],
  [[...AGENT, "-retry-join=a:1,b:2"], /-retry-join must be a single address.*; repeat the flag/],
  [[...AGENT, "-cidrs-allowed=10.0.0.0/8,fd00::/8"], /-cidrs-allowed must be a single CIDR range.*; repeat the flag/],
  [["device", "-join=a:1,b:2"], "repeat the flag -join"],
])("%j", async (words, hint) => {
  expect(await failure(...words)).toMatch(hint);
});

test.each([
  ["start", "agent"],
  ["ls", "members"],
  ["get", "state get"],
  ["send", "channel publish"],
  ["subscribe", "channel listen"],
])("the command %s of other tools", async (word, meant) => {
  const running = cli(word);
  expect(await running.code).toBe(127);
  expect(running.err).toContain(`did you mean "${meant}"?`);
});

test.each(["bind", "advertise", "join", "retry-join", "http-addr"])("-%s with a bare port", async (flag) => {
  const form = new RegExp(`-${flag} must be HOST:PORT, such as [\\d.]+:8080, received "8080"`);
  expect(await failure(...AGENT, `-${flag}=8080`)).toMatch(form);
});

test("hearsay join with a bare port", async () => {
  const { rpc } = await agent();
  expect(await failure("join", `-rpc-addr=${rpc}`, "8080")).toContain("must be HOST:PORT, such as 127.0.0.1:8080");
});

test("hearsay join with commas", async () => {
  const { rpc } = await agent();
  expect(await failure("join", `-rpc-addr=${rpc}`, "a:1,b:2")).toContain("pass each address separately");
});

const key = (fill: number) => Buffer.alloc(16, fill).toString("base64");

test.each([
  ["keyring", [key(1)], ["keys", `-install=${key(2)}`]],
  ["tags", { role: "web" }, ["tags", "-set=role=db"]],
])("the agent logs an error if it cannot write its %s file", async (kind, content, command) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-unwritable-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "file.json");
  writeFileSync(path, JSON.stringify(content));
  const running = await agent(`-${kind}-file=${path}`);
  rmSync(folder, { recursive: true });
  expect(await cli(...command, `-rpc-addr=${running.rpc}`).code).toBe(1);
  const errors = () => running.out.split("\n").filter((line) => line.includes("[ERR]"));
  await expect.poll(errors).toEqual([expect.stringContaining(`Failed to write ${kind} file`)]);
  expect(errors()[0]).toContain(path);
  expect(running.out).not.toContain(key(2));
});
