/** Recognises a copy of a device's folder on another machine, such as an image that was written to many memory cards. */

import { createHash } from "node:crypto";
import type { Hardware } from "@hearsay/node/platform/hardware";

/** Whether these are two machines. A replaced network card makes no other machine if another one, or the serial number, remains. */
export function isOtherMachine(a: Hardware, b: Hardware): boolean {
  if (a.serial !== "" && b.serial !== "") return a.serial !== b.serial;
  return a.cards.length > 0 && b.cards.length > 0 && !a.cards.some((card) => b.cards.includes(card));
}

/** What is known about a machine after another start. The system may not have found all network cards yet. */
export function joined(a: Hardware, b: Hardware): Hardware {
  return { serial: b.serial || a.serial, cards: [...new Set([...a.cards, ...b.cards])].sort() };
}

/**
 * The name of a device whose folder was copied to this machine. The same at each start, because the new name is lost if the folder is on a
 * read-only image.
 */
export function nameOfCopy(original: string, { serial, cards }: Hardware): string {
  const id = createHash("sha256").update([original, serial || cards].join());
  return `device-${id.digest("hex").slice(0, 16)}`;
}

/** Reads the value in a file. Undefined: it is invalid. */
export function hardwareOf(value: unknown): Hardware | undefined {
  const { serial, cards } = Object(value) as Partial<Record<keyof Hardware, unknown>>;
  const isValid = typeof serial === "string" && Array.isArray(cards) && cards.every((card) => typeof card === "string");
  return isValid ? { serial, cards } : undefined;
}
