/** Names with their values. */
import type { ComponentChildren, JSX } from "preact";
import { Fragment } from "preact";
import { withOuterSpaces } from "./text.ts";

export function Pairs({ pairs }: { readonly pairs: readonly (readonly [string, ComponentChildren])[] }): JSX.Element {
  return (
    <dl>
      {pairs.map(([name, value]) => (
        <Fragment key={name}>
          <dt>{withOuterSpaces(name)}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  );
}
