/**
 * How the port names channels: those of the node's zone by their own name, those of several zones by a text that begins with a mark. A
 * channel of a region has the region in its text, so that each region has a channel of its own.
 */

import type { WideScope } from "@hearsay/mesh/scope-names";

const mark = "\0wide\0";

export function wideText(name: string, scope: WideScope, region: string | undefined): string {
  return scope === "all" ? mark + name : `${mark}\0${region}\0${name}`;
}

/** The text of a channel without the mark, as the protocol machine of several zones names it. Undefined: a channel of the node's zone. */
export function withoutMark(text: string): string | undefined {
  return text.startsWith(mark) ? text.slice(mark.length) : undefined;
}

export function withMark(text: string): string {
  return mark + text;
}

/** The name that the program has given to a channel. */
export function nameIn(text: string): string {
  return text.slice(text.lastIndexOf("\0") + 1);
}
