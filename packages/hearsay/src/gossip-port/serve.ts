/** Runs the agent's RPC on the sessions at a node's gossip port, and answers the dashboards of other members. */

import { reportOf } from "@hearsay/agent/http/activity/report";
import type { RpcHost } from "@hearsay/agent/operations/host";
import type { Command } from "@hearsay/agent/rpc/commands/command";
import { Session } from "@hearsay/agent/rpc/session";
import type { GossipPort } from "@hearsay/features/terminals/node/gossip-port";
import type { TerminalSession } from "@hearsay/features/terminals/node/sessions";
import { gossipPortMethod } from "@hearsay/features/terminals/operations";
import { activityOf } from "@hearsay/node/activity";
import type { BaseNode, Health, Logger } from "@hearsay/node/api/api";
import { onAbort } from "@hearsay/node/api/on-abort";
import { ConditionLog } from "@hearsay/node/log/condition-log";
import { emitWarning } from "@hearsay/node/log/process-warning";
import { dataCommands, diagnosisCommands } from "./allowed-commands.ts";
import { PolledPages } from "./pages.ts";

/** @param agentHealth set if the node belongs to an agent */
export function serveGossipPort(node: BaseNode, agentHealth: (() => Health) | undefined): void {
  const port: GossipPort = Reflect.get(node, gossipPortMethod)();
  const { peers, ended } = activityOf(node)!;
  const services = new Map<unknown, unknown>();
  const service: RpcHost["service"] = (kind) => {
    if (!services.has(kind)) services.set(kind, new kind(node as never));
    return services.get(kind) as never;
  };
  onAbort(ended, () => service(PolledPages).close());

  const counts = { requests: 0, queries: { open: 0 }, watches: { open: 0 } };
  const conditions = new ConditionLog(port.logger);
  let commands: ReadonlyMap<string, Command> | undefined;
  const commandOf = (name: string): Command => {
    commands ??= port.restriction ? diagnosisCommands() : dataCommands();
    const error = port.restriction
      ? `${node.name} serves only diagnosis at its gossip port, because ${port.restriction}`
      : `${node.name} does not serve this command at its gossip port`;
    // The request's body is unknown, so the session cannot continue.
    return commands.get(name) ?? { hasBody: false, run: () => ({ error, close: true }) };
  };
  const onSession = (stream: TerminalSession) => {
    const log = logOf(port.logger, node.name, stream.remoteAddress);
    // The allowed commands need no more of an agent.
    const host: Partial<RpcHost> = {
      node,
      log,
      service,
      health: () => port.health(),
      stats: () => ({ agent: { name: node.name } }),
      forceLeave(name, prune) {
        log.info({ command: "force-leave", subject: name, prune }, `force-leave ${JSON.stringify(name)}`);
        return node.forceLeave(name, { prune });
      },
    };
    void new Session(stream, host as RpcHost, { token: "", counts, commandOf, conditions }).run();
  };
  port.serve(onSession, agentHealth);

  if (!port.isOn && !agentHealth) return;
  peers.answerWith((question) => {
    if (question === "report") return reportOf({ node, health: agentHealth ?? (() => codesIfBare(port.health())) });
    // The dashboard that has forwarded the poll falls back to its own data.
    if (port.restriction) throw new Error("this member supports only health report requests");
    return service(PolledPages).use().answerPeer(question);
  });
}

/** A report has only the messages of the reasons. */
function codesIfBare(health: Health): Health {
  return { ...health, reasons: health.reasons.map((one) => ({ ...one, message: one.message || one.code })) };
}

/** Names the terminal in each line. Only writes have the level `info`: without a logger, each is a process warning. */
function logOf(logger: Logger | undefined, name: string, address: string): Logger {
  const line = (level: keyof Logger) => (fields: object, message: string) => {
    const text = `terminal at ${address}: ${message}`;
    if (logger) logger[level]({ ...fields, terminal: address }, text);
    else if (level === "info") emitWarning("HEARSAY_REMOTE_WRITE", `${JSON.stringify(name)} is writing for a ${text}`);
  };
  return { trace: line("trace"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}
