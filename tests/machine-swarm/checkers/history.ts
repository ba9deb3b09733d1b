/**
 * Records events to explain violations. It keeps bounded lists, one for each node's opinion of each member and one for
 * the faults of each node, so that a trace about two nodes contains only their events.
 */
import type { Evidence } from "@hearsay/core";

interface Entry {
  readonly at: number;
  /** Orders entries with the same time. */
  readonly serial: number;
  readonly node: string;
  readonly about: string;
  readonly what: string;
  readonly incarnation: number;
  readonly detail: string | Evidence;
}

/** Entries kept in one list. */
const ringLength = 16;
/** Most lines of a trace: the latest entries explain a violation. */
const traceLines = 48;
/** Key for faults, which concern no single member; as a node's name, for faults of the whole pool. */
const allNodes = "*";

export class History {
  /** By node, then by member. */
  readonly #rings = new Map<string, Map<string, Entry[]>>();
  #serial = 0;

  /** Records that `node` changed its opinion of `about`, or received information about it. */
  note(
    at: number,
    node: string,
    about: string,
    what: string,
    incarnation: number,
    detail: string | Evidence = "",
  ): void {
    let own = this.#rings.get(node);
    if (own === undefined) {
      own = new Map();
      this.#rings.set(node, own);
    }
    let ring = own.get(about);
    if (ring === undefined) {
      ring = [];
      own.set(about, ring);
    }
    ring.push({ at, serial: ++this.#serial, node, about, what, incarnation, detail });
    if (ring.length > ringLength) ring.shift();
  }

  /** Records a fault of a node, or of the whole pool when `node` is "*". */
  fault(at: number, node: string, what: string, detail = ""): void {
    this.note(at, node, allNodes, what, 0, detail);
  }

  /** The entries about a node and a member in order of time: a header, then one line each. */
  about(node: string, about: string): string[] {
    const rings = new Set([
      this.#rings.get(node)?.get(about),
      this.#rings.get(about)?.get(about),
      this.#rings.get(node)?.get(allNodes),
      this.#rings.get(about)?.get(allNodes),
      this.#rings.get(allNodes)?.get(allNodes),
    ]);
    const entries = [...rings].flatMap((ring) => ring ?? []);
    entries.sort((a, b) => a.at - b.at || a.serial - b.serial);
    const shown = entries.slice(-traceLines);
    if (shown.length === 0) return [];
    const nodeWidth = Math.max(4, ...shown.map((entry) => entry.node.length));
    const aboutWidth = Math.max(5, ...shown.map((entry) => entry.about.length));
    const whatWidth = Math.max(4, ...shown.map((entry) => entry.what.length));
    const line = (time: string, node: string, about: string, what: string, incarnation: string, detail: string) =>
      `${time.padStart(10)}  ${node.padEnd(nodeWidth)}  ${about.padEnd(aboutWidth)}  ${what.padEnd(whatWidth)}  ${incarnation.padStart(4)}  ${detail}`.trimEnd();
    const legend = line("time, s", "node", "about", "what", "inc", "detail");
    return [
      legend,
      ...shown.map(({ at, node, about, what, incarnation, detail }) =>
        line(
          (at / 1000).toFixed(3),
          node,
          about,
          what,
          incarnation > 0 ? String(incarnation) : "",
          typeof detail === "string" ? detail : evidenceDetail(detail),
        ),
      ),
    ];
  }
}

/** All fields of an entry in the evidence log except its type, time and incarnation. */
function evidenceDetail(evidence: Evidence): string {
  return Object.entries(evidence)
    .filter(([key, value]) => key !== "type" && key !== "at" && key !== "incarnation" && value !== "")
    .map(([key, value]) => `${key} ${typeof value === "number" ? Math.round(value) : value}`)
    .join(", ");
}
