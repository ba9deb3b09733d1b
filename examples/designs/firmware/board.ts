// Simulated hardware, whose flash memory is a JSON file. Replace these functions with calls of your boot loader.
import { copyFile, readFile, rename } from "node:fs/promises";

const { FLASH_FILE = "flash.bin" } = process.env;

async function boot(): Promise<{ version: string; works: boolean }> {
  const image = JSON.parse(await readFile(FLASH_FILE, "utf8"));
  console.log(`booted ${image.version}, self-test ${image.works ? "passed" : "failed"}`);
  return image;
}

let booted = await boot();

export const bootedVersion = (): string => booted.version;
export const passesSelfTest = (): boolean => booted.works;

/** On real hardware, the reboot ends this process, and the promise must not resolve before that. */
export async function flashAndReboot(imageFile: string): Promise<void> {
  await copyFile(imageFile, `${FLASH_FILE}.new`);
  await rename(`${FLASH_FILE}.new`, FLASH_FILE);
  booted = await boot();
}
