/** A story: a plot, and the harm that it may cause. */
import type { Plot } from "./play.ts";
import type { Harm, Result, Row } from "./rows.ts";

export type Bounds = Partial<Record<Harm, readonly [most: number, reason: string]>>;

export interface Story extends Plot {
  readonly name: string;
  /** One sentence for the report. */
  readonly summary: string;
  /** Every other row must be 0. */
  readonly bounds: Bounds;
  /** The rows that may be worse than in the release `after` and its predecessors. Beside a later release, they may not. */
  readonly price?: { readonly after: string; readonly rows: readonly Harm[]; readonly reason: string };
}

export function boundOf({ bounds }: Story, row: Row): number {
  return bounds[row as Harm]?.[0] ?? 0;
}

/** Describes each row that exceeds its bound. */
export function excesses(story: Story, result: Result): string[] {
  return (Object.entries(result) as [Row, number][])
    .filter(([row, value]) => value > boundOf(story, row))
    .map(([row, value]) => `${row}: ${value}, but at most ${story.bounds[row as Harm]?.join(": ") ?? 0}`);
}
