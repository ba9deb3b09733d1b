/**
 * The demo as a live view: the status of each member as each agent sees it, the current step, and the latest events. It draws
 * on the terminal's alternate screen, a few times a second; `close` restores the terminal.
 *
 *    title, round, clock
 *    addresses of the dashboard and the lab
 *    matrix: a row for each member, a column for each agent that sees it
 *    the current step, in words
 *    the latest events (and, after a crash, the output of `hearsay why`)
 *    how to end the demo
 */

import { EVENT_WORDS, STATUS_LOOKS } from "@hearsay/agent/cli/status-words";
import { type Line, type Piece, paint, rule } from "@hearsay/agent/cli/terminal-line";
import { wrap } from "@hearsay/core";
import type { DemoAgent, DemoEvent, DemoPool } from "./pool.ts";
import type { DemoView } from "./scenario.ts";

/** Events of one type within a short time: of one member at several agents, or of several members at one agent. */
interface EventGroup {
  readonly at: number;
  last: number;
  readonly type: string;
  readonly members: string[];
  readonly viewers: string[];
}

const FRAME_MS = 100;
const LABEL_WIDTH = 16;
/** Events within this time of each other share a line: ms. */
const GROUP_MS = 4000;
const MAX_GROUPS = 200;
/** The summary at the end: entries of about two rounds, after a column for the time. */
const SUMMARY_ENTRIES = 12;
const SUMMARY_INDENT = 9;

export class ScreenView implements DemoView {
  readonly #pool: DemoPool;
  readonly #lab: string;
  readonly #out: NodeJS.WriteStream;
  readonly #started = Date.now();
  readonly #timer: NodeJS.Timeout;
  #round = 0;
  #caption = "";
  #groups: EventGroup[] = [];
  #explanation: { readonly command: string; readonly lines: readonly string[] } | undefined;
  /** What is printed at the end: the captions with their times, and the explanations. */
  readonly #summary: { readonly head: string; readonly text: string }[] = [];
  #isOpen = true;

  /** @param lab address of the lab */
  constructor(pool: DemoPool, lab: string, out: NodeJS.WriteStream) {
    this.#pool = pool;
    this.#lab = lab;
    this.#out = out;
    pool.onEvent((event) => this.#add(event));
    out.write("\x1b[?1049h\x1b[?25l\x1b[2J");
    this.#timer = setInterval(() => this.#draw(), FRAME_MS);
  }

  say(text: string): void {
    this.#caption = text;
    this.#summary.push({ head: this.#clock(), text });
  }

  round(number: number): void {
    this.#round = number;
  }

  explain(command: string, lines: readonly string[]): void {
    this.#explanation = { command, lines };
    // The line before the list of observations has the reason.
    const reason = lines[Math.max(0, lines.indexOf("") - 1)] ?? "";
    this.#summary.push({ head: "", text: `$ ${command}` }, { head: "", text: reason.trim() });
  }

  clearExplanation(): void {
    this.#explanation = undefined;
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    clearInterval(this.#timer);
    this.#out.write("\x1b[?25h\x1b[?1049l");
  }

  end(): void {
    this.close();
    const indent = " ".repeat(SUMMARY_INDENT);
    const width = Math.max(40, this.#out.columns ?? 80) - SUMMARY_INDENT;
    const lines = this.#summary
      .slice(-SUMMARY_ENTRIES)
      .map(({ head, text }) => `${head.padStart(SUMMARY_INDENT - 2)}  ${wrap(text, width).join(`\n${indent}`)}`);
    this.#out.write(`${lines.join("\n")}\nThe five agents have been stopped.\n`);
  }

  #add({ at, viewer, member, type }: DemoEvent): void {
    const first = this.#groups[0];
    // The joins of the start share one line.
    if (this.#round === 0 && type === "member-join" && first?.type === type) {
      if (!first.members.includes(member)) first.members.push(member);
      if (!first.viewers.includes(viewer)) first.viewers.push(viewer);
      return;
    }
    const near = this.#groups.filter((group) => group.type === type && at - group.last < GROUP_MS);
    const sameMember = near.findLast(({ members, viewers }) => `${members}` === member && !viewers.includes(viewer));
    const sameViewer = near.findLast(({ members, viewers }) => `${viewers}` === viewer && !members.includes(member));
    sameMember?.viewers.push(viewer);
    if (!sameMember) sameViewer?.members.push(member);
    const found = sameMember ?? sameViewer;
    if (found) found.last = at;
    else this.#groups.push({ at, last: at, type, members: [member], viewers: [viewer] });
    if (this.#groups.length > MAX_GROUPS) this.#groups.shift();
  }

  #draw(): void {
    const width = Math.max(40, this.#out.columns ?? 80);
    const height = Math.max(16, this.#out.rows ?? 24);
    const top = [
      this.#title(width),
      ...this.#addresses(),
      [],
      ...this.#matrix(width),
      [],
      ...this.#captionLines(width),
      [],
    ];
    const rows = height - top.length - 1;
    const body = this.#body(rows, width);
    const blank = Array.from({ length: Math.max(0, rows - body.length) }, (): Line => []);
    const lines = [...top, ...body, ...blank, this.#foot()].slice(0, height);
    this.#out.write(`\x1b[H${lines.map((line) => `${paint(line, width)}\x1b[K`).join("\r\n")}\x1b[J`);
  }

  #title(width: number): Line {
    const right = `${this.#round > 0 ? `round ${this.#round}   ` : ""}${this.#clock()} `;
    const title = "Hearsay";
    const rest = "  five agents and what each of them sees";
    const gap = " ".repeat(Math.max(1, width - title.length - rest.length - right.length - 1));
    return [[" "], [title, "bold"], [rest], [gap], [right, "grey"]];
  }

  #addresses(): readonly Line[] {
    const { dashboard } = this.#pool;
    return [
      [[" In your browser, these agents: ", "grey"], [dashboard ?? "…"]],
      [["          a pool to play with: ", "grey"], [this.#lab]],
    ];
  }

  #matrix(width: number): readonly Line[] {
    const { agents } = this.#pool;
    const cell = Math.max(10, Math.min(16, Math.floor((width - LABEL_WIDTH - 1) / agents.length)));
    const heads = agents.map(({ name, running }): Piece => [name.padEnd(cell), running ? "bold" : "grey"]);
    const rows = agents.map((member): Line => {
      const { name, running, gossipPort } = member;
      const place = (running ? `:${gossipPort}` : "killed").padEnd(LABEL_WIDTH - 7);
      const label: Line = [
        [` ${name.padEnd(7)}`, "bold"],
        [place, running ? "grey" : "red"],
      ];
      return [...label, ...agents.map((viewer) => statusCell(viewer, member, cell))];
    });
    return [[[" member, seen by".padEnd(LABEL_WIDTH + 1), "grey"], ...heads], ...rows];
  }

  /** Always two lines, so that the lines below do not move. */
  #captionLines(width: number): readonly Line[] {
    const lines = wrap(this.#caption, width - 4).slice(0, 2);
    while (lines.length < 2) lines.push("");
    return lines.map((line, i) => [
      [i === 0 || line ? " ▌ " : "   ", "blue"],
      [line, "bold"],
    ]);
  }

  /** The latest events. After a crash, the explanation takes most of the rows. */
  #body(rows: number, width: number): readonly Line[] {
    if (!this.#explanation) return [rule("latest events", width), ...this.#events(rows - 1)];
    const isTight = rows < 14;
    const explanation = shorten(this.#explanation.lines, rows - (isTight ? 4 : 7), width - 2);
    const gap: readonly Line[] = isTight ? [] : [[]];
    return [
      rule("latest events", width),
      ...this.#events(rows - explanation.length - 2 - gap.length),
      ...gap,
      rule(`$ ${this.#explanation.command}`, width),
      ...explanation.map((line): Line => [[` ${line}`]]),
    ];
  }

  #events(count: number): readonly Line[] {
    if (count <= 0) return [];
    const names = (some: readonly string[]) =>
      some.length === this.#pool.agents.length ? "all five" : some.join(", ");
    return this.#groups.slice(-count).map(({ at, type, members, viewers }): Line => {
      const [word, status] = EVENT_WORDS[type] ?? [type, undefined];
      const [sign, style] = STATUS_LOOKS[status ?? "none"];
      return [
        [` ${((at - this.#started) / 1000).toFixed(1).padStart(6)} s  `, "grey"],
        [`${sign} ${names(members)} ${word}`.padEnd(22), style],
        ["  seen by ", "grey"],
        [names(viewers)],
      ];
    });
  }

  #foot(): Line {
    const asked = this.#pool.agents.find(({ running }) => running);
    const hint = asked ? `try it: npx hearsay members -rpc-addr=127.0.0.1:${asked.rpcPort}` : "";
    return [[` Ctrl-C ends it   ${hint}`, "grey"]];
  }

  #clock(): string {
    const seconds = Math.floor((Date.now() - this.#started) / 1000);
    return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
  }
}

function statusCell(viewer: DemoAgent, member: DemoAgent, width: number): Piece {
  if (!viewer.running) return ["·".padEnd(width), "grey"];
  const status = viewer.statusOf(member.name);
  const [sign, style] = STATUS_LOOKS[status] ?? ["?", "grey"];
  return [`${sign} ${status === "none" ? "" : status}`.padEnd(width), style];
}

/** Breaks a line into rows that all have its indent. */
function wrapIndented(line: string, width: number): readonly string[] {
  const text = line.trimStart();
  return wrap(text, width, " ".repeat(line.length - text.length));
}

/** The summary of an explanation, and its last steps as far as there are rows for them. */
function shorten(lines: readonly string[], rows: number, width: number): readonly string[] {
  const gap = lines.indexOf("");
  const head = lines.slice(0, gap < 0 ? lines.length : gap).flatMap((line) => wrapIndented(line, width));
  const steps = lines.slice(gap < 0 ? lines.length : gap + 1).filter((line) => line.startsWith("  "));
  const left = rows - head.length;
  if (left < 2) return head.slice(0, rows);
  return steps.length <= left ? [...head, ...steps] : [...head, "  …", ...steps.slice(1 - left)];
}
