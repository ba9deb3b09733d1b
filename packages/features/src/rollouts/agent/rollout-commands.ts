/**
 * The RPC commands for staged roll-outs, and the client's calls of them. Serf does not have them.
 *
 *     rollout-start    { Name, Version, Options }   Options: JSON text with the fields of the library's RolloutStartOptions
 *     rollout-change   { Name, Change }             Change: pause, resume, stop or back
 *     rollout-status   { Name } -> { Json }         JSON text of the library's RolloutStatus; empty if there was no roll-out
 *     rollout-list     -> { Names }
 *     rollout-key      -> { Json }                  JSON text of the result of the library's rollouts.key()
 *     device-overview  -> { Json }                  JSON text of the library's DeviceOverview
 */

import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Calls } from "@hearsay/agent/rpc/client/calls";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { serfText } from "@hearsay/agent/rpc/errors";
import { decodeStruct, decodeText, readTexts } from "@hearsay/agent/rpc/messages";
import type { CallOptions, DeviceOverview, RolloutStartOptions, RolloutStatus, Rollouts } from "@hearsay/node";

const CHANGES = ["pause", "resume", "stop", "back"] as const;
export type RolloutChange = (typeof CHANGES)[number];

type Run = (context: CommandContext, body: Uint8Array) => Promise<Answer>;

const command = (run: Run, hasBody = true): Command => ({
  hasBody,
  async run(context, body) {
    try {
      return await run(context, body);
    } catch (error) {
      return { error: serfText(error) };
    }
  },
});

export const ROLLOUT_COMMANDS: readonly (readonly [string, Command])[] = [
  [
    "rollout-start",
    command(async ({ host, gone }, body) => {
      const [name, version, options] = decodeTexts(body, ["Name", "Version", "Options"]);
      await host.node.rollouts.start(name!, version!, { ...readOptions(options!), signal: gone });
      return {};
    }),
  ],
  [
    "rollout-change",
    command(async ({ host, gone }, body) => {
      const [name, wanted] = decodeTexts(body, ["Name", "Change"]);
      const change = CHANGES.find((known) => known === wanted);
      if (change === undefined) return { error: `Change is none of ${CHANGES.join(", ")}` };
      await host.node.rollouts[change](name!, { signal: gone });
      return {};
    }),
  ],
  [
    "rollout-status",
    command(async ({ host }, body) => {
      const status = await host.node.rollouts.status(decodeText(body, "Name"));
      return { body: { Json: status ? JSON.stringify(status) : "" } };
    }),
  ],
  ["rollout-list", command(async ({ host }) => ({ body: { Names: await host.node.rollouts.names() } }), false)],
  [
    "rollout-key",
    command(async ({ host }) => ({ body: { Json: JSON.stringify(await host.node.rollouts.key()) } }), false),
  ],
  [
    "device-overview",
    command(async ({ host }) => ({ body: { Json: JSON.stringify(await host.node.devices()) } }), false),
  ],
];

function decodeTexts(bytes: Uint8Array, fields: readonly string[]): string[] {
  const texts = fields.map(() => "");
  decodeStruct(bytes, fields, (field, reader) => {
    texts[field] = reader.text();
  });
  return texts;
}

/** The node checks the single options. */
function readOptions(text: string): RolloutStartOptions {
  if (text === "") return {};
  const options: unknown = JSON.parse(text);
  if (typeof options === "object" && options !== null) return options;
  throw new Error("Options is no JSON object");
}

/** Only Hearsay agents support these calls. A Serf agent, and an earlier version, answers `Unsupported command`. */
export class RolloutCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** See `Rollouts.start`. */
  async start(name: string, version: string, { signal, ...given }: RolloutStartOptions = {}): Promise<void> {
    const body = { Name: name, Version: version, Options: JSON.stringify(given) };
    await this.#calls.call({ command: "rollout-start", body }, signal && { signal });
  }

  async change(name: string, change: RolloutChange, options?: CallOptions): Promise<void> {
    await this.#calls.call({ command: "rollout-change", body: { Name: name, Change: change } }, options);
  }

  /** The latest roll-out of a name. Undefined if there was none. */
  async status(name: string, options?: CallOptions): Promise<RolloutStatus | undefined> {
    const decode = (bytes: Uint8Array) => {
      const text = decodeText(bytes, "Json");
      if (text === "") return undefined;
      const status = JSON.parse(text) as RolloutStatus;
      return { ...status, time: new Date(status.time) };
    };
    return this.#calls.read({ command: "rollout-status", body: { Name: name } }, decode, options);
  }

  /** See `Rollouts.key`. */
  async key(options?: CallOptions): ReturnType<Rollouts["key"]> {
    const decode = (bytes: Uint8Array) => JSON.parse(decodeText(bytes, "Json")) as Awaited<ReturnType<Rollouts["key"]>>;
    return this.#calls.read({ command: "rollout-key" }, decode, options);
  }

  /** How many devices report to the gateways, with which versions. */
  async devices(options?: CallOptions): Promise<DeviceOverview> {
    const decode = (bytes: Uint8Array) => JSON.parse(decodeText(bytes, "Json")) as DeviceOverview;
    return this.#calls.read({ command: "device-overview" }, decode, options);
  }

  /** Names of all roll-outs. */
  async list(options?: CallOptions): Promise<readonly string[]> {
    const decode = (bytes: Uint8Array) => {
      let names: readonly string[] = [];
      decodeStruct(bytes, ["Names"], (_, reader) => {
        names = readTexts(reader);
      });
      return names;
    };
    return this.#calls.read({ command: "rollout-list" }, decode, options);
  }
}
