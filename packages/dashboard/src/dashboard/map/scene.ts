/** What the map shows: the input of all drawing functions. */
import type { Member } from "../api/types.ts";
import type { Colouring, Tokens } from "./colours.ts";
import type { Layout, Size } from "./layout.ts";

export interface Scene {
  readonly members: readonly Member[];
  readonly layout: Layout;
  readonly colouring: Colouring;
  readonly tokens: Tokens;
  readonly size: Size;
  /** Positions in the list; -1: none. */
  readonly selected: number;
  readonly hovered: number;
  /** Without moving pictures. */
  readonly isCalm: boolean;
  /** All members are drawn anew when one of these values has changed. Single changes are drawn one by one. */
  readonly basis: readonly unknown[];
}

/** Gives the canvas the size of its place in device pixels, and clears it. */
export function clear(context: CanvasRenderingContext2D, { width, height }: Size): void {
  const { canvas } = context;
  const scale = devicePixelRatio;
  const [wide, high] = [Math.round(width * scale), Math.round(height * scale)];
  if (canvas.width !== wide || canvas.height !== high) {
    canvas.width = wide;
    canvas.height = high;
  }
  context.setTransform(scale, 0, 0, scale, 0, 0);
  context.clearRect(0, 0, width, height);
}
