/** Definition of a command of the scenario language: its name, syntax, description and parser. */
import type { Action, LayerName, Link, NodeSet } from "./scenario.ts";
import type { Words } from "./syntax.ts";
import type { Zones } from "./zones.ts";

/** Parser state, with what earlier lines have defined. */
export interface Reading {
  readonly size: number;
  readonly layer: LayerName;
  /** Nodes that an earlier line has added, whether they still run or not. */
  readonly there: Set<number>;
  /** Number of broadcasts so far. */
  broadcasts: number;
  /** Links that `cut` or `flip` has cut since the last `heal`. */
  cuts: Link[];
  readonly zones: Zones;
  /** Number of the current line. */
  line: number;
}

export interface Form {
  readonly name: string;
  /** Syntax of the whole line; capitals are placeholders, brackets enclose optional parts. */
  readonly usage: string;
  /** Description in one line. */
  readonly about: string;
  /**
   * Parses the line after the command's name.
   * @throws ScenarioError
   */
  parse(words: Words, reading: Reading): Action;
}

/** Reads nodes that must have joined by this line: a command for other nodes would silently do nothing. */
export function nodesThere(words: Words, reading: Reading): NodeSet {
  const nodes = words.nodes("NODES", reading.size);
  checkThere(words, reading, nodes);
  return nodes;
}

export function nodeThere(words: Words, reading: Reading, what = "NODE"): number {
  const node = words.node(what, reading.size);
  checkThere(words, reading, [node]);
  return node;
}

function checkThere(words: Words, reading: Reading, nodes: NodeSet): void {
  const missing = nodes.find((node) => !reading.there.has(node));
  if (missing === undefined) return;
  const how = reading.there.size === 0 ? "begin with warm or join" : "join it first";
  throw words.wrong(`node ${missing} is not in the pool yet: ${how}`);
}

/** `[over TIME]`: ms; 0 when absent. */
export function over(words: Words): number {
  return words.take("over") ? words.duration("over") : 0;
}
