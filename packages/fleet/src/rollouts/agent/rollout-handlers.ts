/**
 * Takes part in roll-outs with the commands of `-rollout NAME=COMMAND`. The command runs for three purposes, which the variable
 * `HEARSAY_ROLLOUT` names:
 *
 *     version   print the installed version on standard output
 *     apply     install $HEARSAY_VERSION in place of $HEARSAY_BEFORE; $HEARSAY_FILE is its file, if it has one
 *     check     exit with 0 if the installed version works
 */
import { setTimeout as sleep } from "node:timers/promises";
import { runScript } from "@hearsay/agent/handlers/run-script";
import { oneLine } from "@hearsay/agent/rpc/commands/join-error";
import type { BaseNode, Logger } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import type { RolloutApi, RolloutOptions } from "../node/model/rollout-api.ts";

/** Time between two attempts to learn the installed version: ms. */
const RETRY_MS = 30_000;
/** Default time limit for `version` and `check`: ms. The limit of `apply` is part of the roll-out. */
const CHECK_MS = 60_000;

/** Starts in the background. Ends when the signal fires. */
export function takePart(
  node: BaseNode & RolloutApi,
  commands: Readonly<Record<string, string>>,
  log: Logger,
  signal: AbortSignal,
  checkTimeoutMs?: number,
  ofAgent?: Readonly<Record<string, string>>,
): void {
  for (const [name, command] of Object.entries(commands)) {
    const options = commandOptions(() => node.name, name, command, signal, checkTimeoutMs, ofAgent);
    void begin(node, name, options, log, signal);
  }
}

/**
 * The options for a roll-out whose versions a command installs.
 * @param self returns the name of this member or device
 * @param ofAgent the variables that an agent gives to all its commands
 */
export function commandOptions(
  self: () => string,
  name: string,
  command: string,
  signal: AbortSignal,
  givenMs?: number,
  ofAgent?: Readonly<Record<string, string>>,
): RolloutOptions {
  // As for other durations of the agent, 0 means the default.
  const checkTimeoutMs = Math.ceil(givenMs || CHECK_MS);
  const run = async (purpose: string, variables: Readonly<Record<string, string>> = {}, timeoutMs = checkTimeoutMs) => {
    const environment = {
      ...ofAgent,
      HEARSAY_ROLLOUT: purpose,
      HEARSAY_ROLLOUT_NAME: name,
      SERF_SELF_NAME: self(),
      ...variables,
    };
    const script = purpose === "version" ? withStdoutLast(command) : command;
    const { exitCode, output, abandon } = await runScript(script, {
      environment,
      input: new Uint8Array(0),
      signal,
      timeoutMs,
    });
    abandon?.();
    const texts = Buffer.from(output)
      .toString()
      .split("\0")
      .map((text) => oneLine(text.trim()));
    if (exitCode === 0) return texts.at(-1)!;
    const text = texts.join(" ").trim();
    throw new Error(`exit status ${exitCode}${text === "" ? "" : `: ${text}`}`);
  };
  return {
    version: () => run("version"),
    // The command is killed only at its time limit. So a version that is no longer wanted is first installed, then replaced.
    apply: (next, { before, file = "", timeoutMs }) =>
      run("apply", { HEARSAY_VERSION: next, HEARSAY_BEFORE: before, HEARSAY_FILE: file }, timeoutMs),
    isHealthy: () => run("check").then(() => true),
    checkTimeoutMs,
    signal,
  };
}

/** A command that prints the standard error of `command`, a null character, and then its standard output. Windows drops standard error. */
function withStdoutLast(command: string): string {
  if (process.platform === "win32") return `(${command}) 2>NUL`;
  const quoted = `'${command.replaceAll("'", "'\\''")}'`;
  return `out=$(/bin/sh -c ${quoted}); code=$?; printf '\\000%s' "$out"; exit $code`;
}

async function begin(
  node: BaseNode & RolloutApi,
  name: string,
  options: RolloutOptions,
  log: Logger,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    try {
      await node.rollout(name, options);
      return;
    } catch (error) {
      if (signal.aborted) return;
      // Without replicated state, no later attempt can succeed.
      const isFinal = error instanceof NodeError && error.code === "UNSUPPORTED";
      const next = isFinal ? "" : `; trying again in ${RETRY_MS / 1000} s`;
      log.error({}, `-rollout ${name}: ${(error as Error).message.replace(`roll-out of ${name}: `, "")}${next}`);
      if (isFinal) return;
      await sleep(RETRY_MS, undefined, { signal }).catch(() => {});
    }
  }
}
