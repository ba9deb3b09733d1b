/**
 * Stops the agent when another process has the same node name. As in Serf, both agents ask the pool which address belongs to
 * the name, and the agent in the minority stops without leaving (`serf.go resolveNodeConflict`). Serf's agent then exits with
 * code 0. This agent exits with an error, so that its supervisor notices.
 *
 * An agent that has just joined does not wait for the vote: if it sees the conflict before or just after the pool has accepted
 * it, the other process had the name first, and the agent stops at once. This does not apply to the first agent of a pool,
 * which joins no address.
 */
import { hostname } from "node:os";
import type { BaseEventMap, BaseNode, Member } from "@hearsay/node/api/api";
import type { NameVote } from "@hearsay/node/api/serf-api";
import { type AgentConfig, ConfigError } from "../config/config.ts";

/** A conflict counts as caused by this agent's start for this long: ms. Higher values cover slower joins, but let a later duplicate stop this agent. */
const NAME_TRIAL_MS = 60_000;
/** An agent that has known other members for longer than this counts as accepted by the pool: ms. Lower values miss the late report of a conflict. */
const ACCEPTED_MS = 3000;

/** Calls `stop` with a one-line message when the name belongs to another process, until the returned function is called. */
export function watchName(node: BaseNode, config: AgentConfig, stop: (message: string) => void): () => void {
  if (config.disableNameResolution) return () => {};
  const newcomer = config.startJoin.length + config.retryJoin.length > 0;
  const started = performance.now();
  let accepted = Number.POSITIVE_INFINITY;
  const onJoin = ({ name }: Member) => {
    if (name === node.name) return;
    accepted = performance.now();
    node.off("member-join", onJoin);
  };
  const onConflict = ({ own, name, claimed }: BaseEventMap["conflict"][0]) => {
    const now = performance.now();
    if (!own || !newcomer || now - started > NAME_TRIAL_MS || now - accepted > ACCEPTED_MS) return;
    stop(`node name "${name}" is already in use by ${claimed}; choose another with -node`);
  };
  const onVote = ({ responses, matching, keep }: NameVote) => {
    if (keep) return;
    const asked = `only ${matching} of ${responses} responding members map that name to this agent's address`;
    stop(`node name "${node.name}" belongs to another member: ${asked}; choose another with -node`);
  };
  node.on("member-join", onJoin).on("conflict", onConflict).on("name-vote", onVote);
  return () => node.off("member-join", onJoin).off("conflict", onConflict).off("name-vote", onVote);
}

/**
 * `validate_node_names`: the rule of the same setting in Serf's library.
 * @throws ConfigError
 */
export function checkNodeName({ nodeName = hostname(), validateNodeNames }: AgentConfig): void {
  if (!validateNodeNames || /^[A-Za-z0-9.-]{1,128}$/.test(nodeName)) return;
  const want = "with validate_node_names, it must be 1 to 128 letters, digits, hyphens and dots";
  throw new ConfigError(`-node: ${JSON.stringify(nodeName)} is not a valid name; ${want}`);
}
