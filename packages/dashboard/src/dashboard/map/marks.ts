/** Shapes of the member statuses on a canvas. Each status has its own shape: colour is never the only difference. */
import type { Look } from "../pool/look.ts";

/** Below this radius all points are squares, and members in trouble have larger ones. */
export const isTiny = (radius: number): boolean => radius < 3;

export const isTrouble = (look: Look): boolean => look === "failed" || look === "flapping" || look === "suspect";

export function drawMark(context: CanvasRenderingContext2D, look: Look, x: number, y: number, usual: number): void {
  const radius = isTrouble(look) ? Math.max(7, usual) : usual;
  context.beginPath();
  switch (look) {
    case "alive":
      context.arc(x, y, radius, 0, 2 * Math.PI);
      context.fill();
      return;
    case "suspect": {
      const reach = radius * 1.35;
      context.moveTo(x, y - reach);
      context.lineTo(x + reach, y);
      context.lineTo(x, y + reach);
      context.lineTo(x - reach, y);
      context.closePath();
      context.fill();
      return;
    }
    case "flapping":
      context.moveTo(x, y - radius * 1.25);
      context.lineTo(x + radius * 1.25, y + radius);
      context.lineTo(x - radius * 1.25, y + radius);
      context.fill();
      return;
    case "failed":
    case "gone":
      context.lineWidth = look === "gone" ? 1 : Math.max(1.5, radius * 0.42);
      context.lineCap = "round";
      context.moveTo(x - radius, y - radius);
      context.lineTo(x + radius, y + radius);
      context.moveTo(x + radius, y - radius);
      context.lineTo(x - radius, y + radius);
      context.stroke();
      return;
    case "leaving":
    case "left":
      context.lineWidth = Math.max(1, radius * 0.22);
      context.arc(x, y, radius * 0.85, 0, 2 * Math.PI);
      context.stroke();
      if (look === "left") return;
      context.beginPath();
      context.arc(x, y, radius * 0.4, 0, 2 * Math.PI);
      context.fill();
  }
}

/** A square, for points that are too small for a shape. */
export function drawPixel(context: CanvasRenderingContext2D, look: Look, x: number, y: number, radius: number): void {
  const size = pixelSize(look, radius);
  context.fillRect(Math.round(x - size / 2), Math.round(y - size / 2), size, size);
}

export function pixelSize(look: Look, radius: number): number {
  return Math.max(2, Math.round(2 * radius * (isTrouble(look) ? 1.7 : 1)));
}
