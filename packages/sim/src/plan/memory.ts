/**
 * Memory that the member list takes in one process. The constants are measured: `memory.full.test.ts` lets one machine learn
 * pools of two sizes from an encoded push/pull, gossip until its queues are empty, and collect garbage, and then compares
 * the memory in use (heap and array buffers). It fails when a constant is off by more than a fifth.
 */
import type { FigureGroup } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";

/**
 * A member with its address and endpoint, its place in the probing order, and its entry in the index by name: bytes. Node
 * 20 on Linux.
 */
const bytesPerMember = 500;
/** Overhead of the separate array for metadata: bytes. */
const metaHeadBytes = 190;
/** The machine and its driver without members: bytes. This includes buffers that all nodes of a process share. */
const bytesPerMachine = 50_000;

/** Bytes for each known member. */
export function memberBytes({ nameBytes, metaBytes }: Pick<PlanInputs, "nameBytes" | "metaBytes">): number {
  return bytesPerMember + nameBytes + (metaBytes > 0 ? metaHeadBytes + metaBytes : 0);
}

export interface Memory {
  /** Memory for one entry of the member list. */
  readonly perMemberBytes: number;
  /** Memory of a node with the whole list. */
  readonly perNodeBytes: number;
}

export function memory(inputs: PlanInputs): Memory {
  const perMemberBytes = memberBytes(inputs);
  return { perMemberBytes, perNodeBytes: bytesPerMachine + inputs.nodes * perMemberBytes };
}

export function memoryGroup(m: Memory): FigureGroup {
  const source = "measured: sim/src/plan/memory.full.test.ts";
  return {
    key: "memory",
    title: "Memory in use by one member (Node.js itself takes some 58 MB more)",
    figures: [
      {
        key: "perMemberBytes",
        title: "for each member it knows",
        value: m.perMemberBytes,
        unit: "bytes",
        formula: "500 + name + (190 + meta, if any)",
        source,
      },
      {
        key: "perNodeBytes",
        title: "for the whole pool",
        value: m.perNodeBytes,
        unit: "bytes",
        formula: "50 kB + n x the same",
        source,
      },
    ],
  };
}
