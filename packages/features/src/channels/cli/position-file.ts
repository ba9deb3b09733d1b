/** The file of `hearsay channel listen -position`: the position after the last printed message, as JSON. */
import { readFile } from "node:fs/promises";
import { fileProblem } from "@hearsay/agent/cli/output";
import { CommandError } from "@hearsay/agent/cli/spec";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import type { SavedPosition } from "../node/channel-api.ts";

export class PositionFile {
  readonly #path: string;
  readonly #senders: Map<string, SavedPosition[string]>;

  private constructor(path: string, text: string) {
    this.#path = path;
    this.#senders = new Map(Object.entries(JSON.parse(text) as SavedPosition));
  }

  /** Throws CommandError if the file exists and cannot be read. */
  static async open(path: string): Promise<PositionFile> {
    const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return "{}";
      throw new CommandError(`cannot read ${path}: ${fileProblem(error)}`);
    });
    try {
      return new PositionFile(path, text);
    } catch {
      throw new CommandError(`cannot read ${path}: it holds no position`);
    }
  }

  get position(): SavedPosition {
    return Object.fromEntries(this.#senders);
  }

  /** Notes in a new file when the subscription begins. A later one then receives everything since. */
  async begin(): Promise<void> {
    if (this.#senders.size === 0) await this.save("", [Date.now(), 0, 0]);
  }

  /** Resolves when the file has the position after a message of this sender. */
  async save(sender: string, position: SavedPosition[string], forgotten: readonly string[] = []): Promise<void> {
    for (const name of forgotten) this.#senders.delete(name);
    this.#senders.set(sender, position);
    try {
      await replaceFile(this.#path, [JSON.stringify(this.position)], { allowInPlace: true });
    } catch (error) {
      throw new CommandError(`cannot write ${this.#path}: ${fileProblem(error as Error)}`);
    }
  }
}
