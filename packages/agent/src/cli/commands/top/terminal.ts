/** The terminal's alternate screen and its keys. However the process ends, the terminal gets its old state back. */
import { StringDecoder } from "node:string_decoder";
import { type Line, paint } from "../../terminal-line.ts";

// biome-ignore lint/suspicious/noControlCharactersInRegex: a key is an escape sequence (ECMA-48), or one character
const KEY = /\x1b(?:\[[\d;]*|O)[A-Za-z~]|./gsu;

export class Terminal implements Disposable {
  readonly #in: NodeJS.ReadStream;
  readonly #out: NodeJS.WriteStream;
  readonly #onData: (bytes: Buffer) => void;
  readonly #restore = () => this[Symbol.dispose]();
  #isOpen = true;

  /** @param onKey called with the bytes of each key as text, also if several keys arrive together */
  constructor(input: NodeJS.ReadStream, output: NodeJS.WriteStream, onKey: (key: string) => void) {
    this.#in = input;
    this.#out = output;
    const decoder = new StringDecoder();
    this.#onData = (bytes) => {
      for (const [key] of decoder.write(bytes).matchAll(KEY)) onKey(key);
    };
    process.on("exit", this.#restore);
    output.write("\x1b[?1049h\x1b[?25l\x1b[2J");
    if (!input.isTTY) return;
    input.setRawMode(true);
    input.on("data", this.#onData);
  }

  get width(): number {
    return Math.max(40, this.#out.columns ?? 80);
  }

  get height(): number {
    return Math.max(10, this.#out.rows ?? 24);
  }

  draw(lines: readonly Line[]): void {
    if (!this.#isOpen) return;
    this.#out.write(`\x1b[H${lines.map((line) => `${paint(line, this.width)}\x1b[K`).join("\r\n")}\x1b[J`);
  }

  [Symbol.dispose](): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    process.off("exit", this.#restore);
    if (this.#in.isTTY) {
      this.#in.off("data", this.#onData);
      this.#in.setRawMode(false);
      this.#in.pause();
    }
    this.#out.write("\x1b[?25h\x1b[?1049l");
  }
}
