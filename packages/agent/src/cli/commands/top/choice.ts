/** What the user of `hearsay top` has chosen with keys: a filter, a member, and whether the evidence for that member is shown. */

/** What terminals send for the arrow and page keys: the number of lines to move. */
const MOVES: Readonly<Record<string, number>> = { "\x1b[A": -1, "\x1b[B": 1, "\x1b[5~": -10, "\x1b[6~": 10 };
const ESCAPE = "\x1b";

export class Choice {
  /** Words that must all occur in the row of a member. */
  filter = "";
  isTyping = false;
  /** The selection follows this member when the order changes. Undefined: the first member. */
  name: string | undefined;
  /** The output of `why` for the selected member. Undefined while the list is shown. */
  why: readonly string[] | undefined;

  /** Position of the selected member among these names. */
  placeIn(names: readonly string[]): number {
    return Math.max(0, names.indexOf(this.name!));
  }

  /** @param names of the listed members, in order. @returns what the key asks of the command */
  press(key: string, names: readonly string[]): "quit" | "why" | undefined {
    const isEnter = key === "\r" || key === "\n";
    const move = MOVES[key];
    if (key === "\x03" || (key === "q" && !this.isTyping)) return "quit";
    if (this.why !== undefined) {
      if (isEnter || key === ESCAPE) this.why = undefined;
    } else if (move !== undefined) {
      this.name = names[Math.min(names.length - 1, Math.max(0, this.placeIn(names) + move))];
    } else if (key === ESCAPE) [this.filter, this.isTyping] = ["", false];
    else if (this.isTyping) {
      if (isEnter) this.isTyping = false;
      else if (key === "\x7f" || key === "\b") this.filter = [...this.filter].slice(0, -1).join("");
      else if (!/\p{Cc}/u.test(key)) this.filter += key;
    } else if (key === "/") this.isTyping = true;
    else if (isEnter && names.length > 0) {
      this.name = names[this.placeIn(names)];
      this.why = ["Asking the agent …"];
      return "why";
    }
    return undefined;
  }
}
