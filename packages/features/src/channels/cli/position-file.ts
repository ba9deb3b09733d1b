/** The file of `hearsay channel listen -position`: the position after the last printed message, as JSON. */
import { readFile } from "node:fs/promises";
import { fileProblem } from "@hearsay/agent/cli/output";
import { CommandError } from "@hearsay/agent/cli/spec";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { BEGIN, type SavedPosition } from "../node/channel-api.ts";

export class PositionFile {
  readonly #path: string;
  /** In the order of their last messages. */
  readonly #senders: Map<string, SavedPosition[string]>;

  private constructor(path: string, text: string) {
    this.#path = path;
    const position: unknown = JSON.parse(text);
    if (typeof position !== "object" || Array.isArray(position)) throw new TypeError("not an object");
    this.#senders = new Map(Object.entries(position as SavedPosition));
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
      throw new CommandError(`cannot read ${path}: the file does not contain a channel position`);
    }
  }

  get position(): SavedPosition {
    return Object.fromEntries(this.#senders);
  }

  /** Notes in a new file when the subscription begins. A later one then receives everything since. Resolves to whether it is new. */
  async begin(): Promise<boolean> {
    const isNew = this.#senders.size === 0;
    if (isNew) await this.save(BEGIN, [Date.now(), 0, 0]);
    return isNew;
  }

  /** Takes the entries of a position. The next `save` stores them. */
  add(position: SavedPosition): void {
    for (const [sender, entry] of Object.entries(position)) this.#senders.set(sender, entry);
  }

  /**
   * Removes senders until the position has at most this size as JSON, those with the oldest last message first. Returns their number.
   * A subscription removes a sender only after it has run for 40 minutes, so short runs let the file grow.
   * @param members the names of the senders to remove last, because they can still publish
   */
  async shorten(maxBytes: number, members: () => Promise<readonly string[]>): Promise<number> {
    const sizeOf = (value: unknown) => Buffer.byteLength(JSON.stringify(value));
    let surplus = sizeOf(this.position) - maxBytes;
    if (surplus <= 0) return 0;
    const known = new Set(await members());
    const names = [...this.#senders.keys()].filter((name) => name !== BEGIN);
    const before = this.#senders.size;
    for (const name of names.sort((a, b) => Number(known.has(a)) - Number(known.has(b)))) {
      if (surplus <= 0) break;
      surplus -= sizeOf(name) + sizeOf(this.#senders.get(name)) + ":,".length;
      this.#senders.delete(name);
    }
    return before - this.#senders.size;
  }

  /** Resolves when the file has the position after a message of this sender. */
  async save(sender: string, position: SavedPosition[string], forgotten: readonly string[] = []): Promise<void> {
    for (const name of [...forgotten, sender]) this.#senders.delete(name);
    this.#senders.set(sender, position);
    try {
      await replaceFile(this.#path, [JSON.stringify(this.position)], { allowInPlace: true });
    } catch (error) {
      throw new CommandError(`cannot write ${this.#path}: ${fileProblem(error as Error)}`);
    }
  }
}
