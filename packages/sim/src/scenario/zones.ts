/**
 * Checks of the zones in a scenario file: where it places nodes, and for which zones it defines latencies. The network
 * treats a zone without a row as the last one, and ignores zones without `latency zones`. Such mistakes would go
 * unnoticed.
 */
import type { NodeSet } from "./scenario.ts";

interface Placed {
  readonly zone: number;
  readonly line: number;
}

export class Zones {
  /** Number of rows of the current `latency zones`; undefined while the latency has no zones. */
  #rows: number | undefined;
  /** By node; all others are in zone 0. */
  readonly #placed = new Map<number, Placed>();
  /** `zone` lines that no `latency zones` has followed yet. */
  #idle: number[] = [];

  /** The error in a `zone` line, if any. */
  place(nodes: NodeSet, zone: number, line: number): string | undefined {
    if (this.#rows === undefined) this.#idle.push(line);
    else if (zone >= this.#rows) return `there is no zone ${zone}; the latency matrix defines ${this.#range()}`;
    for (const node of nodes) this.#placed.set(node, { zone, line });
    return undefined;
  }

  /**
   * The error in a `latency` line, if any.
   * @param rows number of zones; undefined for a latency without zones
   */
  latency(rows: number | undefined): string | undefined {
    this.#rows = rows;
    if (rows === undefined) return undefined;
    this.#idle = [];
    for (const [node, { zone, line }] of this.#placed) {
      if (zone >= rows) return `node ${node} is in zone ${zone} (line ${line}), but this line defines ${this.#range()}`;
    }
    return undefined;
  }

  /** The first `zone` line without effect, at the end of the file. */
  get idleLine(): number | undefined {
    return this.#idle[0];
  }

  #range(): string {
    return this.#rows === 1 ? "only zone 0" : `zones 0..${this.#rows! - 1}`;
  }
}
