/** Draws the pool: members on a ring, messages between them, and the gap of a partition. */
import { Content, Process, Stage } from "@hearsay/experiments/lab/index";
import type { Flight } from "../model/flights.ts";
import { type Labels, labelsOf } from "../model/labels.ts";
import { knowsColour, type Marks } from "../model/marks.ts";
import type { Frame } from "../simulator/protocol.ts";
import type { Colours } from "./colours.ts";
import { type Layout, type Point, ringLayout } from "./ring-layout.ts";

export interface Scene {
  readonly frame: Frame;
  readonly marks: Marks;
  readonly flights: readonly Flight[];
  /** Picture time: ms. */
  readonly clock: number;
  readonly selected: number | undefined;
  /** The line that the visitor is drawing to cut the network. */
  readonly cut: readonly [Point, Point] | undefined;
  /** Without moving messages and other animations. */
  readonly isCalm: boolean;
  /** Time stands still, so that a pulse would never end. */
  readonly isStopped?: boolean;
}

/** Space around the ring for numbers: px. */
const margin = 30;
/** The same around dots with labels, which are larger. */
const labelMargin = 44;
/** Distance between the two sides of a partition: px. */
const gap = 30;
/** Least distance from the middle of a link's text to the ring's left or right edge: px. */
const linkTextSpace = 56;
const pulseMs = 700;
/** With dots smaller than this, all have the same shape: px. */
const smallestShape = 2.4;

/** By `Content`. */
const messageColours = ["muted", "relay", "informed", "suspect", "dead", "refuted"] as const;

export class Picture {
  layout: Layout = { places: new Float32Array(0), spacing: 0 };
  readonly #canvas: HTMLCanvasElement;
  readonly #context: CanvasRenderingContext2D;
  colours: Colours;
  #size = 0;
  #ringRadius = 0;
  #labels: Labels | undefined;
  #ring: Layout = this.layout;
  #stages: Uint8Array = new Uint8Array(0);
  /** Picture time of each member's last change of stage: ms. */
  #changedAt = new Float64Array(0);
  /** How far the sides are apart now: 0 … 1. */
  #apart = 0;
  /** Direction from side 0 of a partition to side 1. */
  #across: Point | undefined;

  constructor(canvas: HTMLCanvasElement, colours: Colours) {
    this.#canvas = canvas;
    this.#context = canvas.getContext("2d")!;
    this.colours = colours;
  }

  draw(scene: Scene): void {
    const { frame, isCalm } = scene;
    this.#labels = labelsOf(frame);
    this.#fit(frame.stages.length);
    this.#notice(frame, scene.clock);
    this.#spread(frame.sides, isCalm);
    const context = this.#context;
    const scale = this.#canvas.width / this.#size;
    context.setTransform(scale, 0, 0, scale, this.#canvas.width / 2, this.#canvas.height / 2);
    context.clearRect(-this.#size, -this.#size, 2 * this.#size, 2 * this.#size);
    // In a still picture, the many messages of a partition would distract from the values.
    const hidesMessages = isCalm || (scene.isStopped && frame.values !== undefined);
    if (!hidesMessages) for (const flight of scene.flights) this.#drawFlight(flight, scene.clock);
    this.#drawLinks(scene.marks);
    this.#drawMembers(scene);
    this.#drawNames(scene);
    if (scene.cut) this.#drawCut(...scene.cut);
  }

  #fit(members: number): void {
    const size = this.#canvas.clientWidth;
    const pixels = Math.round(size * devicePixelRatio);
    if (this.#canvas.width !== pixels) this.#canvas.width = this.#canvas.height = pixels;
    const ringRadius = Math.max(40, size / 2 - (this.#labels ? labelMargin : margin));
    this.#size = size;
    if (ringRadius === this.#ringRadius && this.#ring.places.length === 2 * members) return;
    this.#ringRadius = ringRadius;
    this.#ring = ringLayout(members, ringRadius);
    this.layout = this.#ring;
  }

  #notice({ stages }: Frame, clock: number): void {
    if (this.#changedAt.length !== stages.length) {
      this.#changedAt = new Float64Array(stages.length).fill(Number.NEGATIVE_INFINITY);
    } else {
      for (let i = 0; i < stages.length; i++) if (stages[i] !== this.#stages[i]) this.#changedAt[i] = clock;
    }
    this.#stages = stages;
  }

  /** Moves the two sides of a partition apart, and together again after it. */
  #spread(sides: Uint8Array, isCalm: boolean): void {
    const { places, spacing } = this.#ring;
    let x = 0;
    let y = 0;
    for (let i = 0; i < sides.length; i++) {
      if (sides[i] === 0) continue;
      x += places[2 * i]!;
      y += places[2 * i + 1]!;
    }
    const length = Math.hypot(x, y);
    this.#across = length > 0 ? { x: x / length, y: y / length } : undefined;
    const wanted = length > 0 ? 1 : 0;
    this.#apart = isCalm ? wanted : this.#apart + (wanted - this.#apart) * 0.12;
    if (this.#apart < 0.01 || length === 0) {
      this.layout = this.#ring;
      return;
    }
    const move = (gap / 2) * this.#apart;
    const moved = Float32Array.from(places, (value, at) => {
      const way = (at % 2 === 0 ? x : y) / length;
      return value * 0.95 + (sides[at >> 1] === 1 ? move : -move) * way;
    });
    this.layout = { places: moved, spacing };
  }

  #drawFlight({ from, to, content, startsAt, lastsMs, isLost }: Flight, clock: number): void {
    const share = (clock - startsAt) / lastsMs;
    if (share < 0 || share > 1) return;
    const [{ x: ax, y: ay }, { x: bx, y: by }] = [this.#placeOf(from), this.#placeOf(to)];
    // The curve bends towards the centre.
    const [cx, cy] = [(ax + bx) * 0.28, (ay + by) * 0.28];
    const at = (t: number): Point => ({
      x: (1 - t) ** 2 * ax + 2 * t * (1 - t) * cx + t * t * bx,
      y: (1 - t) ** 2 * ay + 2 * t * (1 - t) * cy + t * t * by,
    });
    const reached = isLost ? share * 0.55 : share;
    const head = at(reached);
    const context = this.#context;
    const isCheck = content === Content.check;
    context.globalAlpha = (isCheck ? 0.5 : 0.95) * (isLost ? 1 - share : 1);
    context.strokeStyle = context.fillStyle = this.colours[messageColours[content]];
    context.lineWidth = isCheck ? 1 : 1.8;
    context.beginPath();
    const tail = Math.max(0, reached - 0.22);
    const start = at(tail);
    context.moveTo(start.x, start.y);
    for (let i = 1; i <= 4; i++) {
      const point = at(tail + ((reached - tail) * i) / 4);
      context.lineTo(point.x, point.y);
    }
    context.stroke();
    if (isLost && share > 0.6) this.#cross(head, 4);
    else if (!isCheck) this.#circle(head, 2.6).fill();
    context.globalAlpha = 1;
  }

  get #radius(): number {
    return Math.min(this.#labels ? 17 : 9, Math.max(1.6, this.layout.spacing * 0.36));
  }

  #placeOf(member: number): Point {
    return { x: this.layout.places[2 * member]!, y: this.layout.places[2 * member + 1]! };
  }

  #drawLinks({ brokenLinks, detours }: Marks): void {
    const context = this.#context;
    for (const path of detours) {
      context.strokeStyle = this.colours.relay;
      context.lineWidth = 2;
      context.beginPath();
      for (const { x, y } of path.map((member) => this.#placeOf(member))) context.lineTo(x, y);
      context.stroke();
    }
    for (const [a, b] of brokenLinks) {
      const [from, to] = [this.#placeOf(a), this.#placeOf(b)];
      this.#drawCut(from, to);
      // In a small ring, the text moves inwards so that no dot covers it.
      const reach = Math.max(0, this.#ringRadius - linkTextSpace);
      const x = Math.max(-reach, Math.min(reach, (from.x + to.x) / 2));
      this.#text("broken link", x, (from.y + to.y) / 2);
    }
  }

  #drawMembers({ frame, clock, isCalm, isStopped }: Scene): void {
    const radius = this.#radius;
    const context = this.#context;
    const { colours } = this;
    const stageColours = [colours.idle, colours.suspect, colours[knowsColour(frame.story)], colours.dead];
    for (let member = 0; member < frame.stages.length; member++) {
      const point = this.#placeOf(member);
      const process = frame.processes[member];
      // Dots that show the shared key show nothing else.
      const stage = frame.values ? Stage.unaware : frame.stages[member];
      const label = this.#labels?.texts[member];
      const age = (clock - this.#changedAt[member]!) / pulseMs;
      if (!isCalm && !isStopped && age < 1 && radius > smallestShape && process !== Process.dead) {
        context.strokeStyle = stageColours[stage!]!;
        context.globalAlpha = 1 - age;
        context.lineWidth = 2;
        this.#circle(point, radius * (1 + 1.6 * age)).stroke();
        context.globalAlpha = 1;
      }
      if (process === Process.dead) {
        context.strokeStyle = colours.ink;
        context.lineWidth = Math.max(1.5, radius * 0.45);
        this.#cross(point, radius);
      } else if (label) {
        this.#labelledDot(point, label, stage, stageColours[stage!]!);
      } else {
        context.fillStyle = stageColours[stage!]!;
        context.globalAlpha = stage === Stage.forgot ? 0.35 : 1;
        this.#dot(point, this.#labels ? radius / 2 : radius, stage);
        context.globalAlpha = 1;
        if (process === Process.paused) this.#bars(point, radius);
      }
    }
  }

  #labelledDot(point: Point, label: string, stage: number | undefined, stageColour: string): void {
    const context = this.#context;
    const { informed, ink, paper } = this.colours;
    const isPlain = stage === Stage.unaware;
    const isSolid = isPlain && label === this.#labels?.newer;
    context.fillStyle = isSolid ? informed : paper;
    context.strokeStyle = isPlain ? ink : stageColour;
    context.lineWidth = isPlain ? 1.5 : 3;
    this.#dot(point, this.#radius * (isPlain ? 1.15 : 1), stage);
    context.stroke();
    context.font = "700 15px system-ui, sans-serif";
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.fillStyle = isSolid ? paper : ink;
    context.fillText(label, point.x, point.y + 1);
  }

  /** Members that suspect are diamonds. */
  #dot({ x, y }: Point, radius: number, stage: number | undefined): void {
    const context = this.#context;
    if (radius < smallestShape) {
      context.fillRect(x - radius, y - radius, 2 * radius, 2 * radius);
      return;
    }
    context.beginPath();
    if (stage === Stage.suspects) {
      const reach = radius * 1.3;
      context.moveTo(x, y - reach);
      context.lineTo(x + reach, y);
      context.lineTo(x, y + reach);
      context.lineTo(x - reach, y);
      context.closePath();
    } else context.arc(x, y, stage === Stage.knows ? radius * 1.12 : radius * 0.85, 0, 2 * Math.PI);
    context.fill();
  }

  #circle({ x, y }: Point, radius: number): CanvasRenderingContext2D {
    this.#context.beginPath();
    this.#context.arc(x, y, radius, 0, 2 * Math.PI);
    return this.#context;
  }

  #bars({ x, y }: Point, radius: number): void {
    const context = this.#context;
    const height = Math.max(8, radius * 1.5);
    context.fillStyle = this.colours.paper;
    context.fillRect(x - height * 0.55, y - height * 0.6, height * 1.1, height * 1.2);
    context.fillStyle = this.colours.ink;
    for (const side of [-1, 1]) context.fillRect(x + side * height * 0.25 - 1.5, y - height / 2, 3, height);
  }

  #cross({ x, y }: Point, reach: number): void {
    const context = this.#context;
    context.beginPath();
    context.moveTo(x - reach, y - reach);
    context.lineTo(x + reach, y + reach);
    context.moveTo(x + reach, y - reach);
    context.lineTo(x - reach, y + reach);
    context.stroke();
  }

  /** Numbers stand outside the ring, and roles inside it. A text that would overlap a more important one is left out. */
  #drawNames({ frame: { sides }, marks, selected }: Scene): void {
    const context = this.#context;
    const radius = this.#radius;
    const ring = this.#ringRadius;
    const outside = ring + radius + (this.#labels ? 19 : 13);
    const taken: (Point & { readonly width: number })[] = [];
    const write = (text: string, direction: Point, distance: number, isInside: boolean) => {
      const length = Math.hypot(direction.x, direction.y) || 1;
      const width = 8 * text.length;
      const x = (direction.x / length) * (distance - (isInside ? width / 2 : 0));
      const y = (direction.y / length) * (distance - (isInside ? 8 : 0));
      if (taken.some((other) => Math.abs(other.x - x) < (other.width + width) / 2 && Math.abs(other.y - y) < 13))
        return;
      taken.push({ x, y, width });
      this.#text(text, x, y);
    };
    if (selected !== undefined && selected < sides.length) {
      const point = this.#placeOf(selected);
      context.strokeStyle = this.colours.ink;
      context.lineWidth = 2;
      this.#circle(point, radius + 5).stroke();
      if (!marks.roles.has(selected)) write(String(selected), point, outside, false);
    }
    for (const [member, role] of marks.roles) {
      const point = this.#placeOf(member);
      write(String(member), point, outside, false);
      if (role !== "") write(role, point, Math.hypot(point.x, point.y) - radius - 8, true);
    }
    const across = this.#across;
    if (across === undefined) return;
    const depths = Array.from(sides, (_, member) => this.#placeOf(member)).map(
      ({ x, y }) => x * across.x + y * across.y,
    );
    const near = depths.filter((_, member) => sides[member] === 0);
    const far = depths.filter((_, member) => sides[member] === 1);
    const middle = (Math.max(...near) + Math.min(...far)) / 2;
    const end = (along: number) => ({
      x: middle * across.x - along * across.y,
      y: middle * across.y + along * across.x,
    });
    this.#drawCut(end(-ring - margin), end(ring + margin));
    // With labels, the count has the numbers of members.
    if (this.#labels) return;
    write(`side of ${far.length}`, across, 0.85 * ring, true);
    write(`side of ${near.length}`, { x: -across.x, y: -across.y }, 0.85 * ring, true);
  }

  /** With a border in the colour of the page, because messages pass below it. */
  #text(text: string, x: number, y: number): void {
    const context = this.#context;
    context.font = "600 13px system-ui, sans-serif";
    context.textAlign = "center";
    context.textBaseline = "middle";
    context.strokeStyle = this.colours.paper;
    context.lineJoin = "round";
    context.lineWidth = 7;
    context.strokeText(text, x, y);
    context.fillStyle = this.colours.ink;
    context.fillText(text, x, y);
  }

  #drawCut(from: Point, to: Point): void {
    const context = this.#context;
    context.strokeStyle = this.colours.ink;
    context.lineWidth = 2;
    context.setLineDash([8, 6]);
    context.beginPath();
    context.moveTo(from.x, from.y);
    context.lineTo(to.x, to.y);
    context.stroke();
    context.setLineDash([]);
  }
}
