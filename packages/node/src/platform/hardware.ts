/** Reads what identifies this machine. The file `/etc/machine-id` does not: disk images contain it, too. Linux only. */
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
