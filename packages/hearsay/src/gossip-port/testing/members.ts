/** Members on real sockets, with the command line and a terminal's raw exchanges. Only the members' own ports are dialled. */

import { randomBytes } from "node:crypto";
import { RpcClient } from "@hearsay/agent/rpc/client/client";
import { greet, SessionStream } from "@hearsay/features/terminals/node/terminal";
import { poolSettings } from "@hearsay/node/options/options";
import { codecFor, keyringOf } from "@hearsay/node/platform/shared-parts";
import { onTestFinished } from "vitest";
import { main } from "../../command-line.ts";
import { createNode, type NodeOptions } from "../../index.ts";

export const KEY = randomBytes(32).toString("base64");

export async function startMember(name: string, options: NodeOptions = {}) {
  const logged: string[] = [];
  const log = (_: object, message: string) => void logged.push(message);
  const logger = { trace() {}, debug() {}, info: log, warn: log, error: log };
  const keys = options.insecure ? [] : [KEY];
  const crash = new AbortController();
  const node = await createNode({ name, bind: "127.0.0.1:0", keys, logger, signal: crash.signal, ...options });
  onTestFinished(() => crash.abort());
  const at = { address: "127.0.0.1", port: node.port };
  const seeds = [`127.0.0.1:${node.port}`];
  const settings = poolSettings({ keys, compression: false }, []);
  const codec = codecFor(settings, keyringOf(settings.keys));
  const env = options.insecure ? { HEARSAY_INSECURE: "true" } : { HEARSAY_ENCRYPT_KEY: KEY };

  /** Runs a command line with `-seeds`. `out` grows while it runs. */
  function start(line: string, variables: object = {}) {
    const words = line.split(" ");
    words.splice(/^(state|counter|channel|rollout)$/.test(words[0]!) ? 2 : 1, 0, `-seeds=${seeds}`);
    const output = { out: "", err: "" };
    const io = { out: (text: string) => void (output.out += text), err: (text: string) => void (output.err += text) };
    const ended = main(words, { ...io, env: { ...env, ...variables } }).then((code) => ({ code, ...output }));
    return { output, ended };
  }
  const openStream = async () => new SessionStream(codec, at, (await greet(codec, at)).session!);
  return {
    ...{ node, at, seeds, codec, logged, start, openStream },
    crash: () => crash.abort(),
    run: (line: string, variables?: object) => start(line, variables).ended,
    openClient: async () => RpcClient.over(await openStream()),
  };
}
