import type { ChildProcess } from "node:child_process";

/** Resolves to the first text that a child prints. Rejects if the child cannot start, or ends without output. */
export function firstOutput(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    child.stdout!.once("data", (data) => resolve(`${data}`));
    child.once("error", reject);
    child.once("close", (code, signal) => reject(new Error(`the child ended without output (${signal ?? code})`)));
  });
}
