/** A titled table of data from the agent. It tells "none" from "not known", and says how many rows it leaves out. */
import type { ComponentChildren, JSX } from "preact";
import { countText } from "./text.ts";

interface TableProps<T> {
  readonly title: string;
  /** Titles of the columns. A leading `#` marks a column of numbers. */
  readonly head: readonly string[];
  /** Undefined while the agent has not answered. */
  readonly rows: readonly T[] | undefined;
  /** Why the agent has not answered. */
  readonly problem?: string | undefined;
  /** Shown in place of a table without rows. Undefined: such a table is hidden, with its title. */
  readonly none?: string | undefined;
  /** Shown below the title. */
  readonly children?: ComponentChildren;
  cells(row: T): readonly ComponentChildren[];
}

const MOST_ROWS = 100;

/** Keeps the order within both groups. */
export function troubleFirst<T>(items: readonly T[], hasTrouble: (item: T) => unknown): T[] {
  return [...items.filter(hasTrouble), ...items.filter((item) => !hasTrouble(item))];
}

export function Table<T>({ title, head, rows, problem, none, children, cells }: TableProps<T>): JSX.Element | null {
  if (rows?.length === 0 && none === undefined) return null;
  const kind = (column: number) => (head[column]!.startsWith("#") ? "number" : undefined);
  return (
    <section class="table" aria-label={title}>
      <h2>
        {title}{" "}
        {rows !== undefined && rows.length > MOST_ROWS && <small>{`${MOST_ROWS} of ${countText(rows.length)}`}</small>}
      </h2>
      {children}
      {problem !== undefined && <p class="problem">Not known: {problem}</p>}
      {problem === undefined && !rows?.length && <p class="muted">{rows === undefined ? "Not known yet." : none}</p>}
      {rows !== undefined && rows.length > 0 && (
        <table>
          <thead>
            <tr>
              {head.map((text, i) => (
                <th key={text} scope="col" class={kind(i)}>
                  {text.replace("#", "")}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, MOST_ROWS).map((row, place) => (
              <tr key={place}>
                {cells(row).map((cell, i) =>
                  i === 0 ? (
                    <th key={i} scope="row">
                      {cell}
                    </th>
                  ) : (
                    <td key={i} class={kind(i)} data-title={head[i]!.replace("#", "")}>
                      {cell}
                    </td>
                  ),
                )}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
