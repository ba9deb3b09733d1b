/** The texts inside the dots: each member's value of the shared key, or its version of one row of the member list. */
import { Process } from "@hearsay/experiments/lab/index";
import type { Frame } from "../simulator/protocol.ts";

export interface Labels {
  /** Says what the texts are. */
  readonly title: string;
  /** By member; "" for a member without a text. */
  readonly texts: readonly string[];
  /** The text that replaces an older one. Its dots are solid and all others hollow, so that they differ without colours. */
  readonly newer: string | undefined;
}

export function labelsOf({ values, versions, story, script, now, processes }: Frame): Labels | undefined {
  if (values !== undefined) {
    const written = script.flatMap(({ at, action }) => (at <= now && action.type === "write" ? action.value : []));
    return { title: "value of the key", texts: values, newer: written.length > 1 ? written.at(-1) : undefined };
  }
  if (versions === undefined || story?.subject.kind !== "member" || story.forgot > 0) return undefined;
  const highest = Math.max(...versions);
  return {
    title: `version of member ${story.subject.member}`,
    texts: versions.map((version, member) => (processes[member] === Process.dead ? "" : `v${version}`)),
    newer: highest > 1 ? `v${highest}` : undefined,
  };
}

/** Each text with the number of members that have it, in alphabetical order. */
export function tallyOf(texts: readonly string[]): (readonly [text: string, count: number])[] {
  const distinct = [...new Set(texts)].filter((text) => text !== "").sort();
  return distinct.map((text) => [text, texts.filter((other) => other === text).length]);
}
