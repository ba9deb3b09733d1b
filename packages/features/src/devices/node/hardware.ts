/**
 * Recognises a copy of a device's folder on another machine, such as an image that was written to many memory cards. The file
 * `/etc/machine-id` does not help: images contain it, too. Linux only.
 */
import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";

/** What stays the same as long as the machine does. Both parts are empty if the system does not tell. */
export interface Hardware {
  /** Serial number of the board. */
  readonly serial: string;
  /** Permanent addresses of the network cards, sorted. */
  readonly cards: readonly string[];
}

/** @param root folder of `proc` and `sys` */
export async function readHardware(root = "/"): Promise<Hardware> {
  const read = async (...path: string[]) => (await readFile(join(root, ...path), "utf8").catch(() => "")).trim();
  // The device tree ends its texts with a NUL.
  const serial = (await read("proc/device-tree/serial-number")).replaceAll("\0", "");
  const names = await readdir(join(root, "sys/class/net")).catch(() => []);
  const cards = await Promise.all(
    names.map(async (name) => {
      const at = join("sys/class/net", name);
      const address = await read(at, "address");
      return (await read(at, "addr_assign_type")) === "0" && isOfMaker(address) ? [address] : [];
    }),
  );
  return { serial, cards: cards.flat().sort() };
}

/** Some boards choose another address at each start, which has the bit for local addresses (IEEE 802, section 8.2). */
function isOfMaker(address: string): boolean {
  const first = Number.parseInt(address.slice(0, 2), 16);
  return /^([0-9a-f]{2}:){5}[0-9a-f]{2}$/.test(address) && (first & 0b11) === 0 && !/^[0:]+$/.test(address);
}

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
