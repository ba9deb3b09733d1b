/** The demo as lines of text, for pipes and logs. */

import { EVENT_WORDS } from "@hearsay/agent/cli/status-words";
import type { DemoPool } from "./pool.ts";
import type { DemoView } from "./scenario.ts";

export class LineView implements DemoView {
  readonly #started = Date.now();
  readonly #write: (text: string) => void;
  #round = 0;

  /** @param lab address of the lab */
  constructor(pool: DemoPool, lab: string, write: (text: string) => void) {
    this.#write = write;
    this.#line(`A larger pool to play with, in your browser: ${lab}`);
    pool.onEvent(({ viewer, member, type }) => {
      // One step of the story reports the twenty joins of the start.
      if (this.#round === 0 && type === "member-join") return;
      this.#line(`    ${viewer} sees: ${member} ${EVENT_WORDS[type]?.[0] ?? type}`);
    });
  }

  say(text: string): void {
    this.#line(text);
  }

  round(number: number): void {
    this.#round = number;
    this.#line(`round ${number}`);
  }

  explain(command: string, lines: readonly string[]): void {
    this.#line(`    $ ${command}`);
    for (const line of lines) this.#line(`    ${line}`);
  }

  clearExplanation(): void {}
  close(): void {}
  end(): void {}

  #line(text: string): void {
    const seconds = ((Date.now() - this.#started) / 1000).toFixed(1).padStart(6);
    this.#write(`${`${seconds} s  ${text}`.trimEnd()}\n`);
  }
}
