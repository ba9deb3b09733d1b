/**
 * Runs a generator in slices and lets the event loop run in between, so that signals are received: Ctrl-C ends a run within
 * moments and keeps the results so far.
 */

import type { SignalWord } from "@hearsay/agent/cli/signals";
import { Signals } from "@hearsay/agent/cli/signals";
import type { Progress } from "@hearsay/sim";
import type { ProgressLine } from "./progress.ts";

/** Time between two turns of the event loop: ms. */
const sliceMs = 50;

/** The exit codes that shells use for programs ended by a signal. */
const exitCodes: Readonly<Record<SignalWord, number>> = { hangup: 129, interrupt: 130, terminated: 143 };

/** Resolves to undefined when the generator has ended, or to the exit code if a signal ended it. */
export async function drive(
  run: Generator<Progress, void, void>,
  line: ProgressLine,
  now: () => number,
): Promise<number | undefined> {
  using signals = new Signals();
  let caught: SignalWord | undefined;
  void signals.next().then((word) => {
    caught = word;
  });
  try {
    for (;;) {
      const sliceEnd = now() + sliceMs;
      let progress: Progress;
      do {
        const step = run.next();
        if (step.done) return undefined;
        progress = step.value;
      } while (now() < sliceEnd);
      line.show(progress);
      await new Promise(setImmediate);
      if (caught !== undefined) return exitCodes[caught];
    }
  } finally {
    line.clear();
    // Ends the generator, but runs its `finally` blocks.
    run.return();
  }
}
