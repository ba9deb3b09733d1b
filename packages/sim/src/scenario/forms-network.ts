/** Commands that change the network between the nodes. */
import type { Latency } from "../world/latency.ts";
import { type Form, nodesThere, type Reading } from "./form.ts";
import type { Action, Link, NodeSet, Repeat } from "./scenario.ts";
import type { Words } from "./syntax.ts";

export const networkForms: readonly Form[] = [
  {
    name: "latency",
    usage:
      "latency constant TIME | latency uniform TIME TIME | latency lognormal MEDIAN SIGMA | latency zones SIGMA TIME... | TIME...",
    about: "Sets the delay of packets. `zones` takes a row for each zone, with the median delay to every zone.",
    parse: (words, { zones }) => {
      const found = latency(words);
      const wrong = zones.latency(found.kind === "zones" ? found.medianMs.length : undefined);
      if (wrong !== undefined) throw words.wrong(wrong);
      return { type: "network", conditions: { latency: found } };
    },
  },
  {
    name: "zone",
    usage: "zone NODES NUMBER",
    about: "Puts nodes into a zone of `latency zones`. All nodes start in zone 0.",
    parse: (words, { size, zones, line }) => {
      const nodes = words.nodes("NODES", size);
      const zone = words.integer("NUMBER", 0, 99);
      const wrong = zones.place(nodes, zone, line);
      if (wrong !== undefined) throw words.wrong(wrong);
      return { type: "zone", nodes, zone };
    },
  },
  {
    name: "loss",
    usage: "loss SHARE|off | loss into|from NODES SHARE|off | loss NODES >|<> NODES SHARE|off",
    about: "Loses packets: everywhere, at some nodes in one direction, or on single links.",
    parse: loss,
  },
  {
    name: "bursts",
    usage: "bursts every TIME for TIME losing SHARE | bursts off",
    about:
      "Loses packets in bursts, at each node separately. Both times are means: the pause between bursts, and their length.",
    parse: (words) => {
      if (words.take("off")) return { type: "network", conditions: { bursts: undefined } };
      words.need("every");
      const everyMs = words.duration("every", 1);
      words.need("for");
      const lengthMs = words.duration("for", 1);
      words.need("losing");
      return { type: "network", conditions: { bursts: { everyMs, lengthMs, loss: words.share("losing") } } };
    },
  },
  {
    name: "duplicates",
    usage: "duplicates SHARE|off",
    about: "Delivers this share of packets twice.",
    parse: (words) => ({ type: "network", conditions: { duplicates: shareOrOff(words, "duplicates") } }),
  },
  {
    name: "reorder",
    usage: "reorder SHARE by TIME | reorder off",
    about: "Delays this share of packets by up to TIME more, so that later packets overtake them.",
    parse: (words) => {
      if (words.take("off")) return { type: "network", conditions: { reorder: undefined } };
      const share = words.share("reorder");
      words.need("by");
      return { type: "network", conditions: { reorder: { share, ms: words.duration("by", 1) } } };
    },
  },
  {
    name: "bandwidth",
    usage: "bandwidth BYTES/s queue BYTES | bandwidth off",
    about: "Limits each node's sending rate, and the size of its send queue.",
    parse: (words) => {
      if (words.take("off")) return { type: "network", conditions: { bandwidth: undefined } };
      const bytesPerSecond = words.bytes("bandwidth", "/s");
      words.need("queue");
      return { type: "network", conditions: { bandwidth: { bytesPerSecond, queueBytes: words.bytes("queue") } } };
    },
  },
  {
    name: "partition",
    usage: "partition NODES | NODES ...",
    about: "Nodes reach only nodes of their own group. All nodes that are not named form one more group.",
    parse: (words, reading) => {
      const groups = [nodesThere(words, reading)];
      while (words.take("|")) groups.push(nodesThere(words, reading));
      const all = groups.flat();
      const twice = all.find((node, i) => all.indexOf(node) !== i);
      if (twice !== undefined) throw words.wrong(`node ${twice} is in two groups`);
      return { type: "partition", groups };
    },
  },
  {
    name: "cut",
    usage: "cut NODES >|<> NODES",
    about: "Cuts links, in one direction or both.",
    parse: (words, reading) => {
      const found = link(words, reading);
      reading.cuts.push(found);
      return { type: "cut", link: found };
    },
  },
  {
    name: "mend",
    usage: "mend NODES >|<> NODES",
    about: "Restores links that `cut` or `flip` cut.",
    parse: (words, reading) => {
      const found = link(words, reading);
      if (!reading.cuts.some((cut) => overlap(cut, found))) {
        throw words.wrong("this link has not been cut; use heal to end a partition");
      }
      return { type: "mend", link: found };
    },
  },
  {
    name: "resets",
    usage: "resets into|from NODES [off]",
    about:
      "A firewall answers TCP connections to these nodes, or from them, with resets, and closes the open ones. Packets pass.",
    parse: (words, reading) => {
      const way = words.choice("resets", ["into", "from"]);
      return { type: "resets", way, nodes: nodesThere(words, reading), on: !words.take("off") };
    },
  },
  {
    name: "flip",
    usage: "flip NODES [>|<> NODES] every TIME [down TIME] for TIME",
    about:
      "Cuts and restores links periodically (default: the links to all other nodes). Each cut lasts for `down`, or half a period.",
    parse: flip,
  },
  {
    name: "heal",
    usage: "heal",
    about: "Ends partitions, cuts, flips, resets, and the loss of single nodes or links. Network-wide settings stay.",
    parse: (_, reading) => {
      reading.cuts = [];
      return { type: "heal" };
    },
  },
];

function latency(words: Words): Latency {
  const kind = words.choice("latency", ["constant", "uniform", "lognormal", "zones"]);
  // No real network is faster than a microsecond; a latency above a minute is probably a mistake.
  const time = (what: string) => words.duration(what, 0.001, 60_000);
  switch (kind) {
    case "constant":
      return { kind, ms: time("TIME") };
    case "uniform": {
      const minMs = time("TIME");
      const maxMs = time("TIME");
      if (maxMs < minMs) throw words.wrong("latency uniform: the shorter time must come first");
      return { kind, minMs, maxMs };
    }
    case "lognormal":
      return { kind, medianMs: time("MEDIAN"), sigma: words.number("SIGMA", 0, 3) };
    case "zones": {
      const sigma = words.number("SIGMA", 0, 3);
      const rows: number[][] = [[]];
      while (!words.ended) {
        if (words.take("|")) rows.push([]);
        else rows.at(-1)!.push(time("TIME"));
      }
      if (rows.some((row) => row.length !== rows.length)) {
        throw words.wrong(`latency zones: each row must have ${rows.length} values, one per zone`);
      }
      return { kind, medianMs: rows, sigma };
    }
  }
}

function loss(words: Words, reading: Reading): Action {
  const inward = words.ahead === "into";
  if (words.take("into") || words.take("from")) {
    const nodes = nodesThere(words, reading);
    return { type: "node-loss", nodes, inward, loss: shareOrOff(words, "loss") };
  }
  const isWay = words.lookahead(1) === ">" || words.lookahead(1) === "<>";
  if (!isWay) return { type: "network", conditions: { loss: shareOrOff(words, "loss") } };
  return { type: "link-loss", link: link(words, reading), loss: shareOrOff(words, "loss") };
}

function flip(words: Words, reading: Reading): Action {
  const from = nodesThere(words, reading);
  const inside = new Set(from);
  const single = words.ahead === ">" || words.ahead === "<>";
  const others = Array.from({ length: reading.size }, (_, i) => i).filter((i) => !inside.has(i));
  const line: Link = single ? wayTo(words, reading, from) : { from, to: others, both: true };
  words.need("every");
  const everyMs = words.duration("every", 10);
  const downMs = words.take("down") ? words.duration("down", 1, everyMs) : everyMs / 2;
  const repeat: Repeat = { everyMs, forMs: forTime(words, everyMs) };
  reading.cuts.push(line);
  return { type: "flip", link: line, repeat, downMs };
}

function link(words: Words, reading: Reading): Link {
  return wayTo(words, reading, nodesThere(words, reading));
}

function wayTo(words: Words, reading: Reading, from: Link["from"]): Link {
  const both = words.take("<>");
  if (!both) words.need(">");
  return { from, to: nodesThere(words, reading), both };
}

/** @param everyMs shortest duration: with less, the action would not repeat */
export function forTime(words: Words, everyMs: number): number {
  words.need("for");
  return words.duration("for", everyMs);
}

/** Whether the two share a link in the same direction. */
function overlap(one: Link, other: Link): boolean {
  return directions(one).some((a) => directions(other).some((b) => meet(a.from, b.from) && meet(a.to, b.to)));
}

function directions({ from, to, both }: Link): readonly Pick<Link, "from" | "to">[] {
  return both
    ? [
        { from, to },
        { from: to, to: from },
      ]
    : [{ from, to }];
}

function meet(some: NodeSet, others: NodeSet): boolean {
  const known = new Set(some);
  return others.some((node) => known.has(node));
}

function shareOrOff(words: Words, what: string): number {
  return words.take("off") ? 0 : words.share(what);
}
