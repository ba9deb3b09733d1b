/**
 * Heap and array buffers of a node with default options and without data. The constants are measured with Node.js 20 on Linux, after
 * garbage collections. The tests in `tests/planner` repeat these measurements.
 */
import type { FigureGroup } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";

/** A member's records in SWIM, Serf and the extensions, with its reserved tag: bytes. */
const bytesPerMember = 1450;
/** Memory for each byte of a member's own tags. */
const bytesPerMetaByte = 1.5;
/** A node without members: bytes. */
const bytesPerNode = 180_000;

/** Bytes for each known member. */
export function memberBytes({ nameBytes, metaBytes }: Pick<PlanInputs, "nameBytes" | "metaBytes">): number {
  return bytesPerMember + nameBytes + bytesPerMetaByte * metaBytes;
}

export interface Memory {
  /** Memory for one entry of the member list. */
  readonly perMemberBytes: number;
  /** Memory of a node with the whole list. */
  readonly perNodeBytes: number;
}

export function memory(inputs: PlanInputs): Memory {
  const perMemberBytes = memberBytes(inputs);
  return { perMemberBytes, perNodeBytes: bytesPerNode + inputs.nodes * perMemberBytes };
}

export function memoryGroup(m: Memory): FigureGroup {
  const source = "measured: tests/planner";
  return {
    key: "memory",
    title: "Heap in use by one member (resident memory is some 60 MB, plus several times this heap)",
    figures: [
      {
        key: "perMemberBytes",
        title: "for each member it knows",
        value: m.perMemberBytes,
        unit: "bytes",
        formula: `${bytesPerMember} + name + ${bytesPerMetaByte} x meta`,
        source,
      },
      {
        key: "perNodeBytes",
        title: "for the whole pool",
        value: m.perNodeBytes,
        unit: "bytes",
        formula: `${bytesPerNode / 1000} kB + n x the same`,
        source,
      },
    ],
  };
}
