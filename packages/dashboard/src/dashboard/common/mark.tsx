/** The shape of a member status, as on the map, and links to members. */
import type { JSX } from "preact";
import { LOOK_WORDS, type Look } from "../pool/look.ts";
import { memberAddress } from "./route.ts";
import { short } from "./text.ts";

const SHAPES: Readonly<Record<Look, JSX.Element>> = {
  alive: <circle cx="8" cy="8" r="5" fill="currentColor" />,
  suspect: <path d="M8 1 15 8 8 15 1 8Z" fill="currentColor" />,
  flapping: <path d="M8 2 15 14H1Z" fill="currentColor" />,
  failed: <path d="M3 3 13 13M13 3 3 13" stroke="currentColor" stroke-width="2.6" stroke-linecap="round" />,
  gone: <path d="M4 4 12 12M12 4 4 12" stroke="currentColor" stroke-width="1.2" />,
  leaving: <circle cx="8" cy="8" r="4.5" fill="none" stroke="currentColor" stroke-width="1.8" />,
  left: (
    <>
      <circle cx="8" cy="8" r="5" fill="none" stroke="currentColor" stroke-width="1.5" />
      <circle cx="8" cy="8" r="2" fill="currentColor" />
    </>
  ),
};

/** Hidden from screen readers: the word stands next to it. */
export function Mark({ look }: { readonly look: Look }): JSX.Element {
  return (
    <svg class={`mark ${look}`} viewBox="0 0 16 16" aria-hidden="true">
      {SHAPES[look]}
    </svg>
  );
}

/** A link to the page of a member. */
export function MemberLink({ name }: { readonly name: string }): JSX.Element {
  return <a href={memberAddress(name)}>{short(name)}</a>;
}

/** The shape with its word. */
export function Status({
  look,
  word = LOOK_WORDS[look],
}: {
  readonly look: Look;
  readonly word?: string;
}): JSX.Element {
  return (
    <span class="status">
      <Mark look={look} />
      {word}
    </span>
  );
}

/** The first cell of a row, with a mark and a word if the row needs attention. */
export const marked = (name: JSX.Element | string, trouble: string | false) => (
  <>
    {name} {trouble && <Status look="suspect" word={trouble} />}
  </>
);
