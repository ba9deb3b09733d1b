/** Keeps names and values from the network from changing the text around them, in all views at once. */
import { printable, printableText } from "@hearsay/agent/cli/output";
import { type ComponentChildren, Fragment, options } from "preact";

/** Words in scripts that are written from right to left. */
const RIGHT_TO_LEFT = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc]+(?: +[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc]+)*/g;

/** Control characters are escaped as on the command line. Right-to-left words are isolated (Unicode Standard Annex 9, FSI and PDI). */
export const plainText = (text: string, escaped = printable): string =>
  escaped(text).replace(RIGHT_TO_LEFT, "\u2068$&\u2069");

function plain(children: ComponentChildren, escaped: typeof printable): ComponentChildren {
  if (typeof children === "string") return plainText(children, escaped);
  return Array.isArray(children) ? children.map((child) => plain(child, escaped)) : children;
}

/** From this call on, the text of every element passes through `plainText`. Only `pre` keeps line breaks and tabs. */
export function showTextPlainly(): void {
  options.vnode = ({ type, props }) => {
    if ((typeof type === "string" || type === Fragment) && "children" in props)
      props.children = plain(props.children, type === "pre" ? printableText : printable);
  };
}
