/** Carries out the actions of a scenario that take effect at once or continue by themselves while time passes. */
import type { NetworkNode } from "../world/sim-node.ts";
import type { Pool } from "./layers.ts";
import type { Outcome } from "./result.ts";
import type { Action, Link, NodeSet, Repeat } from "./scenario.ts";
import { nodesText } from "./syntax.ts";

type Fault = Exclude<Action, { type: "warm" | "advance" | "until" | "expect" | "broadcast" | "members" | "traffic" }>;

export function applyFault(pool: Pool, action: Fault): Outcome {
  switch (action.type) {
    case "network":
      pool.network.set(action.conditions);
      return nothing;
    case "zone":
      for (const node of action.nodes) pool.setZone(node, action.zone);
      return nothing;
    case "join":
      return spread(pool, action.nodes, action.overMs, (node) => pool.join(node, action.via));
    case "leave":
      return eachRunning(pool, action.nodes, (node) => pool.leave(node), action.overMs);
    case "crash":
      return eachRunning(pool, action.nodes, (node) => pool.crash(node, action.host), action.overMs);
    case "stop":
      return eachRunning(pool, action.nodes, (node) => pool.stop(node), action.overMs);
    case "restart":
      return restart(pool, action);
    case "partition":
      pool.partition(action.groups);
      return ofThere(pool, action.groups.flat());
    case "cut":
      eachLink(pool, action.link, (from, to) => pool.network.cut(from, to));
      return ofThere(pool, ends(action.link));
    case "mend":
      eachLink(pool, action.link, (from, to) => pool.network.mend(from, to));
      return ofThere(pool, ends(action.link));
    case "link-loss":
      eachLink(pool, action.link, (from, to) => pool.network.setLinkLoss(from, to, action.loss));
      return ofThere(pool, ends(action.link));
    case "node-loss":
      for (const node of action.nodes) {
        const place = pool.place(node);
        if (place === undefined) continue;
        if (action.inward) place.ingressLoss = action.loss;
        else place.egressLoss = action.loss;
      }
      pool.network.uneven();
      return ofThere(pool, action.nodes);
    case "resets":
      for (const node of action.nodes) pool.resetStreams(node, action.way, action.on);
      return ofThere(pool, action.nodes);
    case "flip":
      flip(pool, action.link, action.repeat, action.downMs);
      return nothing;
    case "heal":
      pool.heal();
      return nothing;
    case "stall":
    case "block":
      return ofRunning(pool, action.nodes, (nodes) =>
        again(pool, action.repeat, () => {
          for (const node of nodes) pool[action.type](node, action.ms);
        }),
      );
    case "clock":
      for (const node of action.nodes) pool.shiftClock(node, action.ms);
      return ofThere(pool, action.nodes);
    case "meta":
      return eachRunning(pool, action.nodes, (node) => pool.setMeta(node, action.text));
    case "tags":
      return eachRunning(pool, action.nodes, (node) => pool.setTags(node, action.tags));
    case "health":
      return eachRunning(pool, action.nodes, (node) => pool.setHealthy(node, action.healthy));
  }
}

const nothing: Outcome = { lines: [] };

function restart(pool: Pool, { nodes, overMs, downMs, memory }: Extract<Fault, { type: "restart" }>): Outcome {
  spread(pool, nodes, overMs, (node) => {
    if (downMs === 0) pool.restart(node, memory);
    else {
      pool.crash(node, false);
      pool.changeAt(pool.now + downMs, () => pool.restart(node, memory));
    }
  });
  // In a wave, a node may join before its turn comes.
  return ofThere(pool, overMs === 0 ? nodes : []);
}

function eachRunning(pool: Pool, nodes: NodeSet, run: (node: number) => void, overMs = 0): Outcome {
  return ofRunning(pool, nodes, (living) => spread(pool, living, overMs, run));
}

/** Applies an action to the running nodes, and adds a line that names the others. */
function ofRunning(pool: Pool, nodes: NodeSet, run: (nodes: NodeSet) => Outcome): Outcome {
  const living = nodes.filter((node) => pool.runs(node));
  const before = new Set(living);
  const { lines } = run(living);
  if (living.length === nodes.length) return { lines };
  const others = nodes.filter((node) => !before.has(node));
  return { lines: [...lines, notRunning(others)] };
}

/**
 * Adds a line that names nodes which have not joined yet because a wave is still in progress: the action skipped them.
 */
function ofThere(pool: Pool, nodes: NodeSet): Outcome {
  const missing = nodes.filter((node) => pool.place(node) === undefined).sort((a, b) => a - b);
  if (missing.length === 0) return nothing;
  return { lines: [`${nodesText(missing)} ${missing.length === 1 ? "has" : "have"} not joined yet`] };
}

/** The nodes at both ends, without duplicates. */
function ends({ from, to }: Link): NodeSet {
  return [...new Set([...from, ...to])];
}

export function notRunning(nodes: NodeSet): string {
  return `${nodesText(nodes)} ${nodes.length === 1 ? "is" : "are"} not running`;
}

/** Applies an action to one node after another, evenly spread over a time; the first at once. */
function spread(pool: Pool, nodes: NodeSet, overMs: number, run: (node: number) => void): Outcome {
  const start = pool.now;
  for (const [i, node] of nodes.entries()) {
    if (overMs === 0 || i === 0) run(node);
    else pool.changeAt(start + (i * overMs) / nodes.length, () => run(node));
  }
  return nothing;
}

function again(pool: Pool, repeat: Repeat | undefined, run: () => void): Outcome {
  run();
  if (repeat !== undefined) {
    const start = pool.now;
    for (let at = repeat.everyMs; at < repeat.forMs; at += repeat.everyMs) pool.at(start + at, run);
  }
  return nothing;
}

function eachLink(pool: Pool, link: Link, run: (from: NetworkNode, to: NetworkNode) => void): void {
  for (const one of link.from) {
    for (const other of link.to) {
      const from = pool.place(one);
      const to = pool.place(other);
      if (from === undefined || to === undefined || from === to) continue;
      run(from, to);
      if (link.both) run(to, from);
    }
  }
}

function flip(pool: Pool, link: Link, repeat: Repeat, downMs: number): void {
  const { heals } = pool;
  const set = (cut: boolean) => {
    // `heal` has ended the repetition.
    if (pool.heals !== heals) return;
    eachLink(pool, link, (from, to) => (cut ? pool.network.cut(from, to) : pool.network.mend(from, to)));
  };
  again(pool, repeat, () => {
    set(true);
    pool.at(pool.now + downMs, () => set(false));
  });
}
