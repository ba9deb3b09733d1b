/** Makes the writes of a workload, and records when each member has each write. */
import { createHash } from "node:crypto";
import type { TestPool } from "hearsay/testing";
import type { Workload } from "../workloads.ts";

interface Write {
  readonly key: string;
  readonly writer: number;
  readonly at: number;
  /** By reader: the time until the reader had this write, or a later value of its key: ms. */
  readonly delays: Map<number, number>;
}

export class Writes {
  readonly #pool: TestPool;
  readonly #workload: Workload;
  /** A value begins with the position of its write in this array. */
  readonly #writes: Write[] = [];
  /** The positions of each key's writes. */
  readonly #positions = new Map<string, number[]>();
  /** The position of the first member's latest write. */
  latest: number | undefined;

  constructor(pool: TestPool, workload: Workload) {
    this.#pool = pool;
    this.#workload = workload;
    const event = workload.map === "state" ? "state-change" : "shared-change";
    for (const [reader, node] of pool.nodes.entries())
      node.on(event, ({ key, after }) => this.#onChange(reader, key, positionOf(after)));
  }

  get count(): number {
    return this.#writes.length;
  }

  writeBatch(writer: number): void {
    const { keys, bytes, rewrites, map = "shared" } = this.#workload;
    for (let nth = 0; nth < keys; nth++) {
      const position = this.#writes.length;
      const key = rewrites ? `item/${writer}/${nth}` : `item/${position}`;
      this.#writes.push({ key, writer, at: this.#pool.now(), delays: new Map() });
      this.#positions.set(key, [...(this.#positions.get(key) ?? []), position]);
      // A refused write never arrives, and so counts as lost.
      this.#pool.nodes[writer]![map].set(key, textOf(position, bytes)).catch(() => {});
      if (writer === 0) this.latest = position;
    }
  }

  /** Whether the reader now reads this write, or a later value of its key. */
  has(reader: number, position: number): boolean {
    const { key, writer } = this.#writes[position]!;
    const { nodes } = this.#pool;
    const map = this.#workload.map === "state" ? nodes[reader]!.state.of(nodes[writer]!.name) : nodes[reader]!.shared;
    return positionOf(map.get(key)) >= position;
  }

  /** Number of writes that have reached any other member. */
  countKept(): number {
    return this.#writes.filter(({ delays }) => delays.size > 0).length;
  }

  /**
   * The delay of each write at each of the readers: ms. Infinity stands for a write that has not arrived.
   * @param onlyKept omits the writes that no reader has
   */
  delaysAt(readers: readonly number[], onlyKept: boolean): number[] {
    return this.#writes
      .filter(({ delays }) => !onlyKept || delays.size > 0)
      .flatMap(({ writer, delays }) =>
        readers.filter((reader) => reader !== writer).map((reader) => delays.get(reader) ?? Number.POSITIVE_INFINITY),
      );
  }

  #onChange(reader: number, key: string, newest: number): void {
    for (const position of this.#positions.get(key) ?? []) {
      const { writer, at, delays } = this.#writes[position]!;
      if (position <= newest && reader !== writer && !delays.has(reader)) delays.set(reader, this.#pool.now() - at);
    }
  }
}

/** NaN for a missing value. */
const positionOf = (value: unknown) => Number.parseInt(String(value), 10);

/** The position, followed by random letters and digits, which compression hardly shortens. */
function textOf(position: number, bytes: number): string {
  const random = createHash("shake128", { outputLength: bytes }).update(`${position}`).digest("base64url");
  return `${position} ${random.toLowerCase()}`.slice(0, bytes);
}
