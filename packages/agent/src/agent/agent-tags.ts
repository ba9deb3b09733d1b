/** Changes the tags of a running agent, one change after another, and keeps its tags file equal to them. */

import type { BaseNode, Logger } from "@hearsay/node/api/api";
import { SerialQueue } from "@hearsay/node/time/serial-queue";
import { type AgentConfig, ConfigError } from "../config/config.ts";
import { readTagsFile, TAGS_TWICE, writeTagsFile } from "../config/tags-file.ts";

type Tags = Readonly<Record<string, string>>;

export class AgentTags {
  readonly #node: BaseNode;
  readonly #currentConfig: () => AgentConfig;
  readonly #log: Logger;
  readonly #signal: AbortSignal;
  readonly #changes = new SerialQueue();

  /** @param signal Fires when the agent closes. */
  constructor(node: BaseNode, currentConfig: () => AgentConfig, log: Logger, signal: AbortSignal) {
    this.#node = node;
    this.#currentConfig = currentConfig;
    this.#log = log;
    this.#signal = signal;
  }

  /** Rejects as `setTags` does, or when the tags file cannot be written. */
  change(set: Tags, remove: readonly string[]): Promise<void> {
    return this.#changes.run(() => {
      const kept = Object.entries(this.#node.local().tags).filter(([key]) => !remove.includes(key));
      return this.#set({ ...Object.fromEntries(kept), ...set }, this.#currentConfig().tagsFile);
    });
  }

  /**
   * Sets the tags of a reloaded configuration, unless a later reload has replaced it by then.
   *
   * With a tags file, the configuration contains no tags. On reload a Serf agent then removes all tags and empties the file.
   * This agent reads the file again instead.
   */
  reload(config: AgentConfig): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#currentConfig() !== config) return;
      const { tags, tagsFile } = config;
      if (tagsFile === undefined) return this.#set(tags, undefined);
      if (Object.keys(tags).length > 0) throw new ConfigError(TAGS_TWICE);
      const read = await readTagsFile(tagsFile);
      if (read !== undefined) await this.#set(read, undefined);
    });
  }

  /**
   * Writes the file before it sets the tags, as Serf does (`agent.go SetTags`). If the node refuses the tags, the old file is
   * restored: an agent could not start with refused tags.
   */
  async #set(tags: Tags, tagsFile: string | undefined): Promise<void> {
    const before = this.#node.local().tags;
    if (tagsFile !== undefined) await this.#write(tagsFile, tags);
    if (sameTags(before, tags)) return;
    try {
      await this.#node.setTags(tags, { signal: this.#signal });
    } catch (error) {
      const refused = !sameTags(this.#node.local().tags, tags);
      if (refused && tagsFile !== undefined) await this.#write(tagsFile, before);
      throw error;
    }
  }

  /** Logs a failure, because the rejection reaches only the client that asked for the change. */
  async #write(path: string, tags: Tags): Promise<void> {
    try {
      await writeTagsFile(path, tags);
    } catch (error) {
      const remedy = `the tags are unchanged, so make ${path} writable and set them again`;
      this.#log.error({ file: path }, `${(error as Error).message}; ${remedy}`);
      throw error;
    }
  }
}

function sameTags(a: Tags, b: Tags): boolean {
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => Object.hasOwn(b, key) && a[key] === b[key]);
}
