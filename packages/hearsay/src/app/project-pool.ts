/** The pool of one project on a developer's machine: a port range on loopback and a label, both derived from the project's folder. */

import { createHash } from "node:crypto";
import { existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { PROJECT_LABEL } from "@hearsay/node/engine/project-label";

/** The ranges lie in 20000 to 26143: below the ephemeral ports of all systems, and apart from the ports of common databases. */
const FIRST_PORT = 20_000;
const RANGES = 192;
const PORTS_PER_RANGE = 32;

/** The label keeps two projects apart that get the same range. */
export function projectPool(): { bind: string; seeds: string[]; label: string } {
  const hash = createHash("sha256").update(projectFolder()).digest();
  const first = FIRST_PORT + (hash.readUInt32BE() % RANGES) * PORTS_PER_RANGE;
  const bind = `127.0.0.1:${first}-${first + PORTS_PER_RANGE - 1}`;
  return { bind, seeds: [bind], label: PROJECT_LABEL + hash.toString("hex", 0, 8) };
}

/** The folder of the `package.json` nearest to the main script, or else to the working directory. */
function projectFolder(): string {
  const starts = [process.argv[1], process.env.pm_exec_path, process.cwd()]
    .flatMap((path) => (path && existsSync(path) ? realpathSync(path) : []))
    // The main script may belong to a tool, such as Next.js or PM2.
    .filter((path) => !path.includes("node_modules"));
  for (const start of starts) {
    for (let folder = start; folder !== dirname(folder); folder = dirname(folder))
      if (existsSync(join(folder, "package.json"))) return folder;
  }
  return process.cwd();
}
