/** Commands that act on nodes. */
import { encodeTags, maxTagBytes } from "@hearsay/serf";
import { encodeUtf8 } from "@hearsay/wire";
import { type Form, nodesThere, nodeThere, over, type Reading } from "./form.ts";
import { forTime } from "./forms-network.ts";
import type { Action, NodeSet, Repeat } from "./scenario.ts";
import type { Words } from "./syntax.ts";

/** Largest broadcast: bytes. It must fit into a packet together with other messages. */
const maxBroadcastBytes = 512;

export const nodeForms: readonly Form[] = [
  {
    name: "warm",
    usage: "warm [NODES]",
    about:
      "Starts with a converged pool: these nodes (default: all) know each other already. Serf nodes join before the clock starts.",
    parse: (words, reading) => {
      if (reading.there.size > 0) throw words.wrong("warm must appear only once, before any join");
      const nodes = words.ended ? absent(reading) : words.nodes("NODES", reading.size);
      enter(reading, nodes);
      return { type: "warm", nodes };
    },
  },
  {
    name: "join",
    usage: "join [NODES] [over TIME] [via NODE]",
    about:
      "New nodes join through the node after `via` (default: the first running node that they reach), at once or spread `over` a time.",
    parse: (words, reading) => {
      const named = /^(all|\d[\d.,]*)$/.test(words.ahead);
      const nodes = named ? words.nodes("NODES", reading.size) : absent(reading);
      const present = nodes.find((node) => reading.there.has(node));
      if (present !== undefined)
        throw words.wrong(`node ${present} has already joined; use restart to bring a node back`);
      if (nodes.length === 0) throw words.wrong("all nodes have already joined; use restart to bring a node back");
      // `join 1s` is short for `join over 1s`.
      const overMs = /^\d/.test(words.ahead) ? words.duration("over") : over(words);
      const via = words.take("via") ? nodeThere(words, reading, "via") : undefined;
      enter(reading, nodes);
      return { type: "join", nodes, overMs, via };
    },
  },
  {
    name: "leave",
    usage: "leave NODES [over TIME]",
    about: "Nodes leave gracefully. Each process ends when its leave has spread.",
    parse: (words, reading) => ({ type: "leave", nodes: nodesThere(words, reading), overMs: over(words) }),
  },
  {
    name: "crash",
    usage: "crash [host] NODES [over TIME]",
    about:
      "Processes end without leaving, and their hosts refuse connections. With `host`, the hosts fail and answer nothing.",
    parse: (words, reading) => {
      const host = words.take("host");
      return { type: "crash", host, nodes: nodesThere(words, reading), overMs: over(words) };
    },
  },
  {
    name: "stop",
    usage: "stop NODES [over TIME]",
    about: "Processes shut down without leaving the pool. Hearsay nodes first announce the stop.",
    parse: (words, reading) => ({ type: "stop", nodes: nodesThere(words, reading), overMs: over(words) }),
  },
  {
    name: "restart",
    usage: "restart NODES [with memory] [over TIME] [down TIME]",
    about:
      "Processes end. After the time `down` (default: 0), new processes with the same names and addresses start and join.",
    parse: (words, reading) => {
      const nodes = nodesThere(words, reading);
      const memory = words.take("with");
      if (memory) words.need("memory");
      const overMs = over(words);
      const downMs = words.take("down") ? words.duration("down") : 0;
      return { type: "restart", nodes, memory, overMs, downMs };
    },
  },
  {
    name: "stall",
    usage: "stall NODES TIME [every TIME for TIME]",
    about: "Processes are paused: their timers fire late, and packets wait in their sockets.",
    parse: (words, reading) => pause("stall", words, reading),
  },
  {
    name: "block",
    usage: "block NODES TIME [every TIME for TIME]",
    about: "Messages wait in both directions while timers run: the slow processing of Lifeguard's experiments.",
    parse: (words, reading) => pause("block", words, reading),
  },
  {
    name: "clock",
    usage: "clock NODES +TIME|-TIME",
    about:
      "The clocks of these nodes jump. A clock that is set back stands still for that long, and then stays behind.",
    parse: (words, reading) => {
      const nodes = nodesThere(words, reading);
      const sign = /^[+-]/.exec(words.ahead)?.[0];
      if (sign === undefined) throw words.wrong(`expected +TIME or -TIME, received "${words.ahead}": ${words.usage}`);
      return { type: "clock", nodes, ms: (sign === "-" ? -1 : 1) * words.signed("clock") };
    },
  },
  {
    name: "meta",
    usage: "meta NODES TEXT",
    about: "Replaces the metadata of nodes in a raw pool.",
    parse: (words, reading) => {
      if (reading.layer !== "memberlist") throw words.wrong("meta requires layer memberlist; use tags with layer serf");
      const nodes = nodesThere(words, reading);
      return { type: "meta", nodes, text: limited(words, words.rest("TEXT"), 512) };
    },
  },
  {
    name: "tags",
    usage: "tags NODES KEY=VALUE...",
    about: "Replaces the tags of Serf nodes.",
    parse: (words, reading) => {
      if (reading.layer === "memberlist") throw words.wrong("tags require layer serf; use meta with layer memberlist");
      const nodes = nodesThere(words, reading);
      const tags: Record<string, string> = Object.fromEntries(
        words
          .rest("KEY=VALUE")
          .split(/\s+/)
          .map((word) => {
            const at = word.indexOf("=");
            if (at < 1) throw words.wrong(`expected KEY=VALUE, received "${word}"`);
            return [word.slice(0, at), word.slice(at + 1)];
          }),
      );
      try {
        encodeTags(tags);
      } catch {
        throw words.wrong(`tags must be at most ${maxTagBytes} bytes in total`);
      }
      return { type: "tags", nodes, tags };
    },
  },
  {
    name: "unhealthy",
    usage: "unhealthy NODES",
    about: "Nodes answer no probes, as after a failed health check.",
    parse: (words, reading) => ({ type: "health", nodes: nodesThere(words, reading), healthy: false }),
  },
  {
    name: "healthy",
    usage: "healthy NODES",
    about: "Nodes answer probes again.",
    parse: (words, reading) => ({ type: "health", nodes: nodesThere(words, reading), healthy: true }),
  },
  {
    name: "broadcast",
    usage: "broadcast from NODE [TEXT]",
    about: "Sends a message to all nodes: a user message in a raw pool, a user event with Serf.",
    parse: (words, reading) => {
      words.need("from");
      const from = nodeThere(words, reading);
      reading.broadcasts++;
      const text = words.ended ? `message ${reading.broadcasts}` : words.rest("TEXT");
      return { type: "broadcast", from, text: limited(words, text, maxBroadcastBytes) };
    },
  },
];

function pause(type: "stall" | "block", words: Words, reading: Reading): Action {
  const nodes = nodesThere(words, reading);
  const ms = words.duration("TIME", 1);
  let repeat: Repeat | undefined;
  if (words.take("every")) {
    const everyMs = words.duration("every", 10);
    repeat = { everyMs, forMs: forTime(words, everyMs) };
  }
  return { type, nodes, ms, repeat };
}

function absent(reading: Reading): NodeSet {
  return Array.from({ length: reading.size }, (_, i) => i).filter((i) => !reading.there.has(i));
}

function enter(reading: Reading, nodes: NodeSet): void {
  for (const node of nodes) reading.there.add(node);
}

function limited(words: Words, text: string, bytes: number): string {
  if (encodeUtf8(text).length > bytes) throw words.wrong(`TEXT must be at most ${bytes} bytes`);
  return text;
}
