import { spawn } from "node:child_process";
import { once } from "node:events";
import { firstOutput } from "./first-output.ts";

/** Leaves the lock of a killed process in a folder, see `node/src/disk/folder-lock.ts`. */
export async function leaveLock(folder: string): Promise<void> {
  const program = 'require("node:net").createServer().listen("lock", () => console.log("ready"))';
  const child = spawn(process.execPath, ["-e", program], { cwd: folder, stdio: ["ignore", "pipe", "inherit"] });
  await firstOutput(child);
  child.kill("SIGKILL");
  await once(child, "exit");
}
