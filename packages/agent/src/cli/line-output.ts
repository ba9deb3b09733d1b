/**
 * Writes log lines to an output that may fail because of a full disk, a closed pipe or a closed terminal. Failures do not stop
 * the program. Lost lines are counted, and a report of them precedes the next line that can be written.
 */

/** Unread bytes after which further lines are dropped. */
const MAX_UNREAD_BYTES = 4 * 1024 * 1024;

export interface LineOutputOptions {
  /** Writes whole lines. Calls `done` with the error if that fails. */
  readonly write: (text: string, done: (error?: Error | null) => void) => void;
  /** Bytes written that the reader has not read yet. */
  readonly unread: () => number;
  /** Called when the output begins to lose lines. */
  readonly onTrouble: (cause: string) => void;
  /** Returns the line that reports lost lines. */
  readonly report: (lost: number, cause: string) => string;
  /** Called when that line has been written. */
  readonly onReported: (lost: number, cause: string) => void;
}

export class LineOutput {
  readonly #options: LineOutputOptions;
  /** Lines lost since the start. */
  lostTotal = 0;
  /** Lost lines that were not reported yet. */
  #lost = 0;
  #cause = "";
  #mayBeTorn = false;

  constructor(options: LineOutputOptions) {
    this.#options = options;
  }

  write(line: string): void {
    const { write, unread, report, onReported } = this.#options;
    // Drop the line. A Serf agent would block until its log is read.
    if (unread() > MAX_UNREAD_BYTES) {
      this.#lose("the process reading the log cannot keep up");
      return;
    }
    const lost = this.#lost;
    const cause = this.#cause;
    if (lost > 0) {
      this.#lost = 0;
      // The last failed write may have written part of a line.
      write(`${this.#mayBeTorn ? "\n" : ""}${report(lost, cause)}`, (error) => {
        if (error) this.#lost += lost;
        else onReported(lost, cause);
      });
      this.#mayBeTorn = false;
    }
    write(line, (error) => {
      if (!error) return;
      this.#mayBeTorn = true;
      this.#lose(outputProblem(error));
    });
  }

  #lose(cause: string): void {
    if (this.#lost === 0 || cause !== this.#cause) this.#options.onTrouble(cause);
    this.#cause = cause;
    this.#lost++;
    this.lostTotal++;
  }
}

/** Describes the error of a failed write to a standard stream. */
export function outputProblem(error: NodeJS.ErrnoException): string {
  switch (error.code) {
    case "ENOSPC":
    case "EDQUOT":
      return "the disk is full";
    case "EPIPE":
      return "the pipe was closed";
    case "EIO":
      return "the terminal or disk is no longer available (EIO)";
    default:
      return error.code ?? error.message;
  }
}
