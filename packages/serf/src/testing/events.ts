/** User events for tests of the event buffer. */
import type { BufferedEvent } from "../events/event-buffer.ts";

export function bufferedEvent(name: string, payload: Uint8Array | null): BufferedEvent {
  return { name, payload, sentAt: 0, isExact: true };
}
