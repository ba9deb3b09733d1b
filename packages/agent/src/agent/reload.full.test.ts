/** Each setting has an effect, or the agent says that it has none: at the start, in `validate`, and after a reload. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { freePort } from "../../../../tests/loopback.ts";
import {
  AGENT_SPEC,
  type AgentConfig,
  type ConfigLayer,
  loadConfig,
  mergeLayers,
  program,
  settingEntries,
  validate,
} from "../../test/composed.ts";
import { parseCommand } from "../cli/parse.ts";
import { parseHandlerSpec } from "../config/handler-spec.ts";
import { settingWarnings } from "../config/setting-effects.ts";
import type { AgentSetting } from "../config/settings.ts";
import { AgentLog } from "../log/agent-log.ts";
import { Agent } from "./agent.ts";

const HOST = "127.61.6.1";
const SOME_KEY = "A".repeat(43);
const folder = mkdtempSync(join(tmpdir(), "hearsay-reload-"));
const open: { close(): Promise<void> }[] = [];
afterEach(() => Promise.all(open.splice(0).map((one) => one.close())));
afterAll(() => rmSync(folder, { recursive: true }));

async function start(layer: ConfigLayer = {}) {
  let text = "";
  const log = new AgentLog({ level: "INFO", format: "text", write: (line) => void (text += line) });
  log.open();
  const base: ConfigLayer = { nodeName: "a", bind: `${HOST}:0`, rpcAddr: `${HOST}:0`, profile: "local", ...layer };
  const agent = await Agent.start(mergeLayers([base]), [], log, program);
  open.push(agent);
  /** Reloads the configuration of the start with these changes. Resolves to the lines logged meanwhile. */
  const reload = async (changes: ConfigLayer) => {
    const from = text.length;
    await agent.reload({ ...mergeLayers([base]), ...changes } as AgentConfig);
    return text.slice(from);
  };
  const statusOf = (name: string) => agent.node.member(name)?.status;
  return { agent, reload, statusOf, log: () => text, address: `${HOST}:${agent.node.port}` };
}

async function member(options: NodeOptions = {}): Promise<HearsayNode> {
  const node = await createNode({ name: "b", bind: `${HOST}:0`, profile: "local", ...options });
  open.push(node);
  return node;
}

const addressOf = (node: HearsayNode) => `${HOST}:${node.port}`;
const keyOf = async (node: HearsayNode) => (await node.identity.show()).publicKey;
const nowhere = async () => `${HOST}:${await freePort(HOST)}`;

/** A value that is not the default. */
function otherValue({ kind, choices, default: fallback }: AgentSetting): unknown {
  if (kind === "switch") return !fallback;
  if (kind === "choice") return choices!.find((choice) => choice !== fallback && choice !== "local");
  if (kind === "list") return ["x"];
  if (kind === "tags") return { x: "y" };
  return kind === "text" || kind === "encryptionKey" ? "x" : 4321;
}

/** By key: a reload with a new value, and its effect. */
const effects: Readonly<Record<string, () => Promise<void>>> = {
  async tags() {
    const { agent, reload } = await start();
    await reload({ tags: { dc: "east" } });
    expect(agent.node.local().tags).toEqual({ dc: "east" });
  },
  async role() {
    const { agent, reload } = await start();
    await reload({ tags: mergeLayers([{ role: "web" }]).tags });
    expect(agent.node.local().tags).toEqual({ role: "web" });
  },
  async event_handlers() {
    const { agent, reload } = await start();
    const file = join(folder, "handled");
    await reload({ eventHandlers: [parseHandlerSpec(`user=echo ran > ${file}`)].flat() });
    await agent.node.userEvent("deploy");
    await expect.poll(() => readFileSync(file, "utf8")).toBe("ran\n");
  },
  async log_level() {
    const { reload } = await start();
    expect(await reload({ logLevel: "WARN" })).toBe("");
  },
  async retry_join() {
    const { agent, reload, statusOf, log } = await start({ retryJoin: [await nowhere()] });
    await expect.poll(log).toContain("Join failed");
    expect(agent.health().ready).toBe(false);
    await reload({ retryJoin: [addressOf(await member())] });
    await expect.poll(() => statusOf("b")).toBe("alive");
    await expect.poll(() => agent.health().ready).toBe(true);
  },
  async retry_interval() {
    const { agent, reload } = await start({ retryJoin: [await nowhere()], retryIntervalMs: 3_600_000 });
    await reload({ retryIntervalMs: 10 });
    await expect.poll(() => agent.node.stats().streamsSent).toBeGreaterThan(5);
  },
  async retry_max_attempts() {
    const { agent, reload } = await start({ retryJoin: [await nowhere()] });
    await reload({ retryMaxAttempts: 1, retryIntervalMs: 10 });
    expect(await agent.ended).toMatchObject({ message: expect.stringContaining("gave up joining after 2 attempts") });
  },
  async files_publishers() {
    const { agent, reload, address } = await start();
    const b = await member({ seeds: [address], signedClaims: "observe" });
    writeFileSync(join(folder, "app"), "content");
    await b.publishFile(join(folder, "app"));
    const names = async () => (await (agent.node as HearsayNode).files()).map(({ name }) => name);
    await expect.poll(names).toEqual(["app"]);
    await reload({ filesPublishers: [SOME_KEY] });
    expect(await names()).toEqual([]);
    await reload({ filesPublishers: [SOME_KEY, await keyOf(b)] });
    expect(await names()).toEqual(["app"]);
  },
  async rollout_operators() {
    const { agent, reload, address } = await start();
    const b = await member({ seeds: [address], signedClaims: "observe" });
    await b.rollout("app", { version: "1", apply() {} });
    await b.rollouts.start("app", "2");
    await expect.poll(() => (agent.node as HearsayNode).rollouts.names()).toEqual(["app"]);
    await reload({ rolloutOperators: [SOME_KEY] });
    expect(await (agent.node as HearsayNode).rollouts.names()).toEqual([]);
    await reload({ rolloutOperators: [SOME_KEY, await keyOf(b)] });
    expect(await (agent.node as HearsayNode).rollouts.names()).toEqual(["app"]);
    await reload({ rolloutOperators: [SOME_KEY] });
    await reload({ rolloutOperators: ["any"] });
    expect(await (agent.node as HearsayNode).rollouts.names()).toEqual(["app"]);
  },
  async member_keys() {
    const { reload, statusOf, address } = await start({ signedClaims: "enforce", listedMembersOnly: true });
    const b = await member({ signedClaims: "enforce" });
    const memberKeys = { b: await keyOf(b) };
    const afterJoin = () => b.join([address]).then(() => statusOf("b"));
    await reload({ memberKeys });
    await expect.poll(afterJoin).toBe("alive");
    await reload({ memberKeys: { ...memberKeys, c: SOME_KEY } });
    expect(statusOf("b")).toBe("alive");
    await reload({ memberKeys: {} });
    expect(statusOf("b")).toBe("left");
    expect(await afterJoin()).toBe("left");
    await reload({ memberKeys });
    await expect.poll(afterJoin).toBe("alive");
    await reload({ memberKeys: { b: SOME_KEY } });
    expect(statusOf("b")).toBe("left");
  },
  async revoked_keys() {
    const { reload, statusOf, address } = await start({ signedClaims: "enforce" });
    const b = await member({ signedClaims: "enforce", seeds: [address] });
    await expect.poll(() => statusOf("b")).toBe("alive");
    await reload({ revokedKeys: [await keyOf(b)] });
    expect(statusOf("b")).toBe("left");
    await reload({ revokedKeys: [] });
    await expect.poll(() => b.join([address]).then(() => statusOf("b"))).toBe("alive");
  },
  async unsigned_members() {
    const { reload, statusOf, address } = await start({ signedClaims: "enforce" });
    await reload({ unsignedMembers: ["b"] });
    await member({ seeds: [address] });
    await expect.poll(() => statusOf("b")).toBe("alive");
    await reload({ unsignedMembers: [] });
    expect(statusOf("b")).toBe("left");
  },
  // The command reads these two from `agent.config` at each signal.
  async leave_on_terminate() {
    const { agent, reload } = await start();
    await reload({ leaveOnTerminate: true });
    expect(agent.config.leaveOnTerminate).toBe(true);
  },
  async skip_leave_on_interrupt() {
    const { agent, reload } = await start();
    await reload({ skipLeaveOnInterrupt: true });
    expect(agent.config.skipLeaveOnInterrupt).toBe(true);
  },
};

describe("a reload", () => {
  const reloaded = settingEntries.filter(([, { reloads }]) => reloads).map(([, { key }]) => key);

  test.each(reloaded)("applies %s", (key) => effects[key]!());

  test("names each other setting as needing a restart, until it has its old value again", async () => {
    const { agent, reload } = await start();
    const before = agent.config;
    for (const [name, setting] of settingEntries.filter(([, { key }]) => !reloaded.includes(key))) {
      for (let times = 0; times < 2; times++) {
        const lines = await reload({ [name]: otherValue(setting) });
        expect(lines).toContain(`[WARN] agent: restart the agent to apply these changed settings: "${setting.key}"\n`);
        expect(lines).toContain(`configuration reloaded, except "${setting.key}"\n`);
      }
      expect(agent.config).toEqual(before);
    }
    expect(await reload({})).toMatch(/^[^\n]* configuration reloaded\n$/);
  });

  test("with a value that the node refuses changes nothing", async () => {
    const { agent, reload } = await start({ signedClaims: "enforce" });
    const before = agent.config;
    const lines = await reload({ memberKeys: { b: "short" }, tags: { dc: "east" } });
    expect(lines).toMatch(
      /^[^\n]*configuration not reloaded: member_keys[^\n]*must be the 43-character public key[^\n]*\n$/,
    );
    expect([agent.config, agent.node.local().tags]).toEqual([before, {}]);
  });

  test("with addresses that do not answer does not stop an agent that is in its pool", async () => {
    const layer = { retryJoin: [addressOf(await member())], retryMaxAttempts: 1 };
    const { agent, reload, log } = await start(layer);
    await expect.poll(log).toContain("Join completed");
    await reload({ retryJoin: [await nowhere()], retryIntervalMs: 10 });
    await expect.poll(log).toContain("gave up joining");
    expect(agent.health().live).toBe(true);
  });

  test("gives the node its new seeds", async () => {
    const { reload, statusOf } = await start();
    const b = await member();
    const seed = addressOf(b);
    await reload({ retryJoin: [seed] });
    await expect.poll(() => statusOf("b")).toBe("alive");
    await b.leave();
    await member({ name: "c", bind: seed });
    await expect.poll(() => statusOf("c")).toBe("alive");
  });
});

describe("a setting without effect", () => {
  const needing = settingEntries.filter(([, { needs }]) => needs !== undefined);

  test.each(needing)("%s warns, unless a setting that it needs is set", (name, setting) => {
    const { key, needs = [] } = setting;
    const own = { [name]: otherValue(setting) };
    const about = (...layers: ConfigLayer[]) =>
      settingWarnings(mergeLayers(layers)).filter((line) => line.startsWith(`"${key}" has no effect`));
    expect(about(own, { state: false })).toHaveLength(1);
    expect(about({ state: false })).toEqual([]);
    for (const needed of needs) {
      const [otherName, other] = settingEntries.find(([, one]) => one.key === needed)!;
      expect(about(own, needed === "state" ? {} : { [otherName]: otherValue(other) })).toEqual([]);
    }
  });

  test.each([
    [{ rollout_check_timeout: "1s" }, ['"rollout_check_timeout" has no effect without "rollouts"']],
    [{ files_publishers: [SOME_KEY] }, []],
    [{}, []],
  ])("%j has the same warnings at the start and in validate", async (content, starts) => {
    const file = join(folder, "agent.json");
    writeFileSync(file, JSON.stringify({ bind: "127.0.0.1", ...content }));
    const { warnings } = await validate([file]);
    expect(warnings.map((line) => line.split(": ")[0])).toEqual(starts);
    const { flags } = parseCommand(AGENT_SPEC, [`-config-file=${file}`]);
    expect((await loadConfig(flags)).warnings).toEqual(warnings);
  });
});

test("a reload cannot take the operators from an agent that needs them", async () => {
  const { agent, reload } = await start({ insecure: true, rollouts: { app: "echo 1" }, rolloutOperators: [SOME_KEY] });
  expect(await reload({ rolloutOperators: undefined })).toContain("not reloaded: -rollout-operator is required");
  expect(agent.config).toMatchObject({ rolloutOperators: [SOME_KEY] });
  expect(await reload({ rolloutOperators: ["any"] })).toContain("configuration reloaded");
});
