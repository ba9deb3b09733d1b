/** The rows of the matrix. A row is a workload on a link, and is named `LINK:WORKLOAD`. */
import { type Link, links } from "./links.ts";
import { type Workload, workloads } from "./workloads.ts";

export interface Row {
  readonly name: string;
  readonly link: Link;
  readonly workload: Workload;
}

type LinkName = keyof typeof links;
type WorkloadName = keyof typeof workloads;

/** The matrix omits steady loads far above a link's speed, which no build can carry. */
const matrix: Record<LinkName, readonly WorkloadName[]> = {
  lan: ["rare", "w100", "w1000", "burst", "v2k", "own", "crash", "resume"],
  loss1: ["w100", "v2k"],
  loss2: ["rare", "w100", "w300", "burst", "v2k", "own"],
  loss5: ["rare", "w100", "v2k"],
  regions: ["rare", "w100", "w1000", "burst", "v2k", "crash", "resume"],
  "fibre50/up8": ["rewrite"],
  "dsl5/up": ["w1000", "burst", "crash"],
  "lte1/down": ["w100", "burst", "v2k", "resume"],
  "lte1/up": ["rare", "w100", "burst", "v2k", "own"],
  "lte1/up16": ["w100"],
  "sat/down": ["w100", "v2k"],
  "sat/up": ["w100", "v2k"],
  "thin30/down": ["w100", "burst", "v2k", "own"],
  "thin30/up": ["w100", "v2k"],
  "near30/down": ["burst"],
  "thin10/down": ["rare", "v2k"],
  "thin10/up": ["rare", "v2k"],
  "near5/up": ["leave", "handover"],
  "near5/all16": ["status"],
};

const isLink = (name: string): name is LinkName => Object.hasOwn(links, name);
const isWorkload = (name: string): name is WorkloadName => Object.hasOwn(workloads, name);

function rowOf(link: LinkName, workload: WorkloadName): Row {
  return { name: `${link}:${workload}`, link: links[link], workload: workloads[workload] };
}

export const allRows: readonly Row[] = Object.keys(matrix)
  .filter(isLink)
  .flatMap((link) => matrix[link].map((workload) => rowOf(link, workload)));

/** A link or a workload selects its rows of the matrix. `LINK:WORKLOAD` may be any pair. An unknown name selects nothing. */
export function rowsNamed(name: string): Row[] {
  const [link = "", workload = ""] = name.split(":");
  if (isLink(link) && isWorkload(workload)) return [rowOf(link, workload)];
  return allRows.filter((row) => row.name.split(":").includes(name));
}
