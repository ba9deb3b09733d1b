/** The counters of an old pool, as a counter log (`PATH.log`) that all releases read. Each former process has added 1 to each counter. */
import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";

export const oldCounter = (index: number): string => `orders/${index}`;
export const formerMember = (index: number): string => `web-${index}`;

/** A shorter history is the beginning of a longer one. */
export function counterHistory(processes: number, counters: number): string {
  const tallies = Array.from({ length: counters }, (_, i) => [oldCounter(i), 1, 0, i + 1]);
  return Array.from({ length: processes }, (_, i) => {
    const id = createHash("sha256").update(`${i}`).digest("hex").slice(0, 16);
    const json = JSON.stringify({ id, writer: formerMember(i), from: 0, to: counters, tallies });
    return `${crc32(json).toString(16).padStart(8, "0")} ${json}\n`;
  }).join("");
}
