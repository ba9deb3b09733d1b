import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { type Hardware, readHardware } from "@hearsay/node/platform/hardware";
import { afterAll, expect, test } from "vitest";
import { hardwareOf, isOtherMachine, nameOfCopy } from "./hardware.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-hardware-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("the serial number of the board, and the addresses that belong to network cards", async () => {
  const files = {
    "proc/device-tree/serial-number": "10000000abcdef01\0",
    "sys/class/net/wlan0/address": "b8:27:eb:00:00:02\n",
    "sys/class/net/wlan0/addr_assign_type": "0\n",
    "sys/class/net/eth0/address": "b8:27:eb:00:00:01\n",
    "sys/class/net/eth0/addr_assign_type": "0\n",
    // Chosen by the driver at random.
    "sys/class/net/eth1/address": "b8:27:eb:00:00:03\n",
    "sys/class/net/eth1/addr_assign_type": "1\n",
    // Chosen by the boot loader at random.
    "sys/class/net/eth2/address": "02:27:eb:00:00:04\n",
    "sys/class/net/eth2/addr_assign_type": "0\n",
    "sys/class/net/lo/address": "00:00:00:00:00:00\n",
    "sys/class/net/lo/addr_assign_type": "0\n",
    "sys/class/net/tun0/addr_assign_type": "0\n",
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const hardware = { serial: "10000000abcdef01", cards: ["b8:27:eb:00:00:01", "b8:27:eb:00:00:02"] };
  expect(await readHardware(folder)).toEqual(hardware);
  expect(hardwareOf(JSON.parse(JSON.stringify(hardware)))).toEqual(hardware);
  expect(await readHardware(join(folder, "none"))).toEqual({ serial: "", cards: [] });
  for (const wrong of [undefined, null, 5, {}, { serial: 1, cards: [] }, { serial: "", cards: [1] }])
    expect(hardwareOf(wrong)).toBeUndefined();
});

test("the name of a copy depends on the original and on the machine", () => {
  const names = [
    nameOfCopy("a", { serial: "1", cards: ["x"] }),
    nameOfCopy("a", { serial: "2", cards: ["x"] }),
    nameOfCopy("b", { serial: "1", cards: ["x"] }),
    nameOfCopy("a", { serial: "", cards: ["x"] }),
    nameOfCopy("a", { serial: "", cards: ["x", "y"] }),
  ];
  expect(new Set(names).size).toBe(5);
  expect(nameOfCopy("a", { serial: "1", cards: [] })).toBe(names[0]);
  for (const name of names) expect(name).toMatch(/^device-[0-9a-f]{16}$/);
});

test("another machine has another serial number, or only other network cards", () => {
  const machine = (serial: string, ...cards: string[]): Hardware => ({ serial, cards });
  const pairs: readonly (readonly [Hardware, Hardware, boolean])[] = [
    [machine("1", "a"), machine("1", "b"), false],
    [machine("1", "a"), machine("2", "a"), true],
    [machine("", "a", "b"), machine("", "b", "c"), false],
    [machine("", "a"), machine("1", "b"), true],
    [machine("1"), machine("", "a"), false],
    [machine(""), machine(""), false],
  ];
  for (const [a, b, isOther] of pairs) expect([isOtherMachine(a, b), isOtherMachine(b, a)]).toEqual([isOther, isOther]);
});
