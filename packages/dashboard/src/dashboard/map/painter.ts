/**
 * Draws the map on two canvases: the members, and above them what happens now. It draws only after changes, so that a quiet pool
 * costs nothing, and single changes in a large pool cost no more than their own points.
 */
import { EVENT_WORDS } from "../common/event-words.ts";
import type { Change } from "../pool/pool.ts";
import { drawEffects, EFFECT_MS, type Effect } from "./draw-effects.ts";
import { drawChanged, drawMembers } from "./draw-members.ts";
import type { Scene } from "./scene.ts";

/** Bound for the effects drawn at once. */
const MAX_EFFECTS = 300;

export class Painter {
  readonly #members: CanvasRenderingContext2D;
  readonly #effectsCanvas: CanvasRenderingContext2D;
  #scene: Scene | undefined;
  #effects: Effect[] = [];
  #frame: number | undefined;
  #isOld = true;
  /** Members that have changed since they were drawn: positions in the list. */
  readonly #changed = new Set<number>();

  constructor(members: HTMLCanvasElement, effects: HTMLCanvasElement) {
    this.#members = members.getContext("2d")!;
    this.#effectsCanvas = effects.getContext("2d")!;
  }

  /** Draws the scene in the next frame. */
  show(scene: Scene): void {
    const before = this.#scene?.basis;
    if (before === undefined || scene.basis.some((value, i) => value !== before[i])) this.#isOld = true;
    this.#scene = scene;
    this.#request();
  }

  /** Draws a change of one member as it happens. */
  play({ type }: Change, member: number, from: number): void {
    if (member < 0) return;
    const [, look] = EVENT_WORDS[type] ?? [];
    this.#changed.add(member);
    if (look !== undefined) {
      if (this.#effects.length >= MAX_EFFECTS) this.#effects.shift();
      this.#effects.push({ member, from, look, startedAt: performance.now() });
    }
    this.#request();
  }

  close(): void {
    if (this.#frame !== undefined) cancelAnimationFrame(this.#frame);
  }

  #request(): void {
    this.#frame ??= requestAnimationFrame((now) => {
      this.#frame = undefined;
      if (this.#scene === undefined) return;
      this.#drawMembers(this.#scene);
      this.#effects = this.#effects.filter(({ startedAt }) => now - startedAt < EFFECT_MS);
      drawEffects(this.#effectsCanvas, this.#scene, this.#effects, now);
      if (this.#effects.length > 0) this.#request();
    });
  }

  #drawMembers(scene: Scene): void {
    const isDone = !this.#isOld && (this.#changed.size === 0 || drawChanged(this.#members, scene, this.#changed));
    if (!isDone) drawMembers(this.#members, scene);
    this.#isOld = false;
    this.#changed.clear();
  }
}
