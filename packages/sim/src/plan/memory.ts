/**
 * Memory of a node with default options and without data, measured with Node.js 20 on Linux. The tests in `tests/planner` measure the
 * heap and array buffers after garbage collections, and compare the resident memory with the results of `bench/crowd.mjs`.
 */
import { type Figure, type FigureGroup, figuresOf } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";

/** A member's records in SWIM, Serf and the extensions, with its reserved tag: bytes. */
const bytesPerMember = 1450;
/** Memory for each byte of a member's own tags. */
const bytesPerMetaByte = 1.5;
/** A node without members: bytes. */
const bytesPerNode = 180_000;
/** Resident memory of an agent, apart from its member list: bytes. */
const processBytes = 80e6;
/** Resident bytes for each byte of heap in use. V8 also keeps garbage, and grows its heap under load. */
const residentPerHeapByte = { afterJoin: 4, afterChurn: 7.5 } as const;

/** Bytes for each known member. */
export function memberBytes({ nameBytes, metaBytes }: Pick<PlanInputs, "nameBytes" | "metaBytes">): number {
  return bytesPerMember + nameBytes + bytesPerMetaByte * metaBytes;
}

/** The memory that one member needs. */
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

function residentFigure(m: Memory, moment: keyof typeof residentPerHeapByte, title: string): Figure {
  const factor = residentPerHeapByte[moment];
  return {
    key: `${moment}ResidentBytes`,
    title,
    value: processBytes + factor * m.perNodeBytes,
    unit: "bytes",
    formula: `${processBytes / 1e6} MB + ${factor} x heap`,
    source: "fitted to bench/crowd.mjs, with Node.js 20",
  };
}

export function memoryGroup(m: Memory): FigureGroup {
  const figure = figuresOf(m);
  const source = "measured: tests/planner";
  return {
    key: "memory",
    title: "Memory of one member",
    figures: [
      figure(
        "perMemberBytes",
        "heap, for each member it knows",
        "bytes",
        `${bytesPerMember} + name + ${bytesPerMetaByte} x meta`,
        source,
      ),
      figure("perNodeBytes", "heap, for the whole pool", "bytes", `${bytesPerNode / 1000} kB + n x the same`, source),
      residentFigure(m, "afterJoin", "resident, after the join"),
      residentFigure(m, "afterChurn", "resident, after much churn"),
    ],
  };
}
