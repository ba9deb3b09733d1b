/** Draws the members and their names, all of them or only those that have changed. */
import { lookOf } from "../pool/look.ts";
import { drawNames, FONT } from "./draw-names.ts";
import { drawMark, drawPixel, isTiny, isTrouble, pixelSize } from "./marks.ts";
import { clear, type Scene } from "./scene.ts";

export function drawMembers(context: CanvasRenderingContext2D, scene: Scene): void {
  const { members, layout, size, tokens } = scene;
  clear(context, size);
  drawRing(context, scene);
  // Members in trouble lie on top.
  for (const isOnTop of [false, true])
    for (let i = 0; i < members.length; i++)
      if (isTrouble(lookOf(members[i]!)) === isOnTop) drawMember(context, scene, i);
  context.font = FONT;
  context.textBaseline = "middle";
  context.fillStyle = tokens.muted;
  context.textAlign = "left";
  for (const { x, y, text } of layout.labels) context.fillText(text, x, y);
  if (layout.nameWidth > 0) drawNames(context, scene);
}

/** Draws changed members over their old points. Returns false if that is impossible, because points are large or overlap. */
export function drawChanged(context: CanvasRenderingContext2D, scene: Scene, changed: ReadonlySet<number>): boolean {
  const { places, radius, pxPerMs, nameWidth } = scene.layout;
  if (!isTiny(radius) || pxPerMs !== undefined || nameWidth > 0) return false;
  const size = pixelSize("failed", radius);
  for (const member of changed) {
    const [x, y] = [places[2 * member]!, places[2 * member + 1]!];
    context.clearRect(Math.round(x - size / 2), Math.round(y - size / 2), size, size);
    drawMember(context, scene, member);
  }
  return true;
}

function drawMember(context: CanvasRenderingContext2D, { members, layout, colouring }: Scene, i: number): void {
  const { places, radius } = layout;
  const member = members[i]!;
  context.fillStyle = context.strokeStyle = colouring.colourOf(member);
  const draw = isTiny(radius) ? drawPixel : drawMark;
  draw(context, lookOf(member), places[2 * i]!, places[2 * i + 1]!, radius);
}

/** The line on which the members are, if they need only one. */
function drawRing(context: CanvasRenderingContext2D, { layout: { ring }, size, tokens }: Scene): void {
  if (ring === undefined || ring.inner !== ring.outer) return;
  context.strokeStyle = tokens.line;
  context.lineWidth = 1.5;
  context.beginPath();
  context.arc(size.width / 2, size.height / 2, ring.outer, 0, 2 * Math.PI);
  context.stroke();
}
