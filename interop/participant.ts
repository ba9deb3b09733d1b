/**
 * A common interface for a member that is an agent (used through its RPC) and one that is a library node in this process. Tests
 * use it to run the same steps with members of every version.
 */

import type { HearsayNode, JsonValue, StateValue } from "hearsay";
import { connectClient } from "../packages/agent/test/feature-client.ts";
import { type Agent, mendedMs } from "./harness.ts";

export interface Participant {
  readonly name: string;
  /** Status and tags by member name. */
  members(): Promise<ReadonlyMap<string, { readonly status: string; readonly tags: Readonly<Record<string, string>> }>>;
  setTag(key: string, value: string): Promise<void>;
  sendEvent(name: string): Promise<void>;
  /** Names of the user events delivered so far, in order. */
  events(): readonly string[];
  /** Names of the members that acknowledged and answered `load`, sorted; each answers with its own name. */
  queryLoad(): Promise<readonly string[]>;
  set(key: string, value: JsonValue, shared: boolean): Promise<void>;
  /** The value of a shared key, or of `member`'s own key. */
  get(key: string, member?: string): Promise<StateValue | undefined>;
  add(counter: string, amount: number): Promise<void>;
  counter(name: string): Promise<number>;
  /** Installs a base64 key in the whole pool, encrypts with it and removes all others. Rejects unless every member did. */
  rotateKey(key: string): Promise<void>;
  /** Leaves gracefully and ends. */
  leave(): Promise<void>;
  /** Ends without a leave message. */
  close(): Promise<void>;
}

/** Flags for an agent that answers the query `load` with its name. */
export const answeringFlags = ["-event-handler=query:load=printf %s $SERF_SELF_NAME"];

export async function agentParticipant(agent: Agent): Promise<Participant> {
  const [host, port] = agent.rpc.split(":") as [string, string];
  const client = await connectClient({ host, port: Number(port) });
  const keys = { install: "installKey", use: "useKey", remove: "removeKey" } as const;
  return {
    name: agent.name,
    members: async () => new Map((await client.members()).map((member) => [member.name, member])),
    setTag: (key, value) => client.tags({ [key]: value }, []),
    sendEvent: (name) => client.event(name, ""),
    events: () => [...agent.output.matchAll(/ user-event: (\S+)\n/g)].map(([, name]) => name!),
    async queryLoad() {
      const answers = await client.query({ name: "load", requestAck: true, endEarly: true, timeoutMs: mendedMs });
      return answered(answers);
    },
    set: (key, value, shared) => client.state.set(key, value, { shared }),
    async get(key, member) {
      const place = member === undefined ? { shared: true } : { member };
      for await (const entry of client.state.list({ ...place, prefix: key })) if (entry.key === key) return entry.value;
      return undefined;
    },
    add: async (counter, amount) => void (await client.counters.add(counter, amount)),
    counter: async (name) => Number((await client.counters.get(name)).value),
    rotateKey: (key) =>
      rotate(
        key,
        async (step, value) => {
          const { error } = await client[keys[step]](value);
          return error;
        },
        async () => Object.keys((await client.listKeys()).keys),
      ),
    leave: () => agent.leave(),
    async close() {
      await client.close();
      await agent.kill();
    },
  };
}

export function nodeParticipant(node: HearsayNode): Participant {
  const events: string[] = [];
  node.on("user-event", ({ name }) => events.push(name));
  node.on("query", (query) => void query.respond(node.name));
  return {
    name: node.name,
    members: async () => new Map(node.members().map((member) => [member.name, member])),
    setTag: (key, value) => node.setTags({ ...node.local().tags, [key]: value }),
    sendEvent: (name) => node.userEvent(name, "", { coalesce: false }),
    events: () => events,
    queryLoad: () => answered(node.query("load", "", { endEarly: true, timeout: mendedMs }).records()),
    set: (key, value, shared) => (shared ? node.shared : node.state).set(key, value),
    get: async (key, member) => (member === undefined ? node.shared : node.state.of(member)).get(key),
    add: (counter, amount) => node.counter(counter).add(amount),
    counter: async (name) => Number(node.counter(name).value()),
    rotateKey: (key) =>
      rotate(
        key,
        async (step, value) => (await node.keys[step](value)).error,
        async () => Object.keys((await node.keys.list()).keys),
      ),
    leave: () => node.leave(),
    close: () => node.close(),
  };
}

interface AnswerRecord {
  readonly type: "ack" | "response";
  readonly from: string;
  readonly payload?: Uint8Array;
}

async function answered(records: AsyncIterable<AnswerRecord>): Promise<readonly string[]> {
  const acks = new Set<string>();
  const names: string[] = [];
  for await (const { type, from, payload } of records) {
    if (type === "ack") acks.add(from);
    else if (Buffer.from(payload ?? []).toString() === from) names.push(from);
  }
  return names.filter((name) => acks.has(name)).sort();
}

async function rotate(
  key: string,
  apply: (step: "install" | "use" | "remove", key: string) => Promise<string>,
  list: () => Promise<readonly string[]>,
): Promise<void> {
  const old = (await list()).filter((one) => one !== key);
  const steps = [["install", key], ["use", key], ...old.map((one) => ["remove", one] as const)] as const;
  for (const [step, value] of steps) {
    const error = await apply(step, value);
    if (error !== "") throw new Error(`${step} ${value}: ${error}`);
  }
}
