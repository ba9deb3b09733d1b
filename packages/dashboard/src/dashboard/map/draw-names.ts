/** Draws the names of the members. A name that would overlap a point or a more important name is left out. */
import type { Member } from "../api/types.ts";
import { plainText } from "../common/plain-text.ts";
import { NAME_LETTERS, short } from "../common/text.ts";
import { type Look, lookOf } from "../pool/look.ts";
import type { Box } from "./layout.ts";
import type { Scene } from "./scene.ts";

export const FONT = "12px system-ui, sans-serif";
const IMPORTANCE: readonly Look[] = ["failed", "flapping", "suspect", "leaving", "alive", "left", "gone"];
/** Height of a name, and its distance from its point: px. */
const HEIGHT = 14;
const GAP = 3;
/** Directions from a point to its name: below, right, left, above. */
const SIDES = [
  [0, 1],
  [1, 0],
  [-1, 0],
  [0, -1],
] as const;

const overlap = (a: Box, b: Box): boolean =>
  a.left < b.left + b.width && b.left < a.left + a.width && a.top < b.top + b.height && b.top < a.top + a.height;

export function drawNames(context: CanvasRenderingContext2D, { members, layout, size, tokens }: Scene): void {
  const { places, radius, ring, groups, nameWidth } = layout;
  const points = members.map((member, i) => ({
    member,
    x: places[2 * i]!,
    y: places[2 * i + 1]!,
    rank: IMPORTANCE.indexOf(lookOf(member)),
  }));
  const taken: Box[] = [
    ...points.map(({ x, y }) => ({ left: x - radius, top: y - radius, width: 2 * radius, height: 2 * radius })),
    ...layout.labels.map(({ x, y, text }) => ({
      left: x,
      top: y - HEIGHT / 2,
      width: context.measureText(text).width,
      height: HEIGHT,
    })),
  ];
  const isFree = (box: Box) =>
    Math.min(box.left, box.top, size.width - box.left - box.width, size.height - box.top - box.height) >= 0 &&
    !taken.some((other) => overlap(box, other));
  context.fillStyle = tokens.ink;
  for (const { member, x, y } of points.sort((a, b) => a.rank - b.rank)) {
    const text = fitting(context, member.name, nameWidth);
    const width = context.measureText(text).width + 2;
    const angle = Math.atan2(y - size.height / 2, x - size.width / 2);
    const sides = ring ? [[Math.cos(angle), Math.sin(angle)] as const] : groups ? SIDES.slice(0, 1) : SIDES;
    const boxes = sides.map(([dx, dy]) => {
      // The box touches a circle around the point with its nearest edge or corner.
      const shift = (share: number) => (Math.max(-1, Math.min(1, 4 * share)) - 1) / 2;
      const reach = (dx * dy === 0 ? 1 : 1.3) * radius + GAP;
      return {
        left: x + dx * reach + shift(dx) * width,
        top: y + dy * reach + shift(dy) * HEIGHT,
        width,
        height: HEIGHT,
      };
    });
    const box = boxes.find(isFree);
    if (box === undefined) continue;
    taken.push(box);
    context.fillText(text, box.left + 1, box.top + HEIGHT / 2);
  }
}

/** The space that the longest name needs: px. */
export function widestName(members: readonly Member[]): number {
  const context = document.createElement("canvas").getContext("2d")!;
  context.font = FONT;
  return Math.max(0, ...members.map(({ name }) => context.measureText(plainText(short(name))).width));
}

/** The name as the page shows it, without its middle if it is wider than `width` (px). */
export function fitting(context: Pick<CanvasRenderingContext2D, "measureText">, name: string, width: number): string {
  for (let letters = Math.min(name.length, NAME_LETTERS); ; letters--) {
    const text = plainText(short(name, letters));
    if (letters <= 3 || context.measureText(text).width <= width) return text;
  }
}
