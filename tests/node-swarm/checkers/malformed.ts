/** A member never sends what its peers cannot read. No history damages bytes, so each such drop is a fault of the sender or of the decoder. */
import type { Device, HearsayNode } from "hearsay";
import type { Checker, Context, Process } from "../checker.ts";

/** The drop reasons that blame the bytes of a message (docs/reference/warnings.md). A crash in the middle of a stream is no such reason. */
const UNREADABLE =
  /malformed|unknown-type|msgpack-|compound-|compress-|crc-|too-deep|field-range|count-too-large|name-invalid|address-length|version-vector|stream-unexpected/;

export class MalformedChecker implements Checker {
  readonly #run: Context;
  readonly #processes: Process<HearsayNode | Device>[] = [];

  constructor(run: Context) {
    this.#run = run;
  }

  onStart(process: Process): void {
    this.#processes.push(process);
  }

  onDeviceStart(process: Process<Device>): void {
    this.#processes.push(process);
  }

  /** A process that has ended keeps its counts. */
  onFinish(): void {
    for (const { name, api } of this.#processes)
      for (const [reason, count] of Object.entries(api.stats().drops))
        if (count > 0 && UNREADABLE.test(reason))
          this.#run.report("drops: malformed", `${name} has dropped ${count} messages as "${reason}"`);
  }
}
