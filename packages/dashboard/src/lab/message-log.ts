/** The messages of one frame. A picture shows a limited number: pings are left out first. */
import { Content } from "@hearsay/experiments/lab/index";
import { messageColumns } from "./protocol.ts";

const most = 160;
const mostChecks = 80;

export class MessageLog {
  readonly #values = new Float64Array(most * messageColumns);
  #length = 0;

  add(from: number, to: number, content: Content, sentAt: number, arrivesAt: number | undefined): void {
    if (this.#length >= (content === Content.check ? mostChecks : most)) return;
    this.#values.set([from, to, content, sentAt, arrivesAt ?? Number.NaN], this.#length++ * messageColumns);
  }

  /** Returns the messages since the last call. */
  take(): Float64Array {
    const taken = this.#values.slice(0, this.#length * messageColumns);
    this.#length = 0;
    return taken;
  }
}
