/** Events, newest first. */
import type { JSX } from "preact";
import type { PoolEvent } from "../pool/pool.ts";
import { eventWords } from "./event-words.ts";
import { Mark, MemberLink } from "./mark.tsx";
import { clipped, short, timeText } from "./text.ts";

export function EventList({ events }: { readonly events: readonly PoolEvent[] }): JSX.Element {
  if (events.length === 0) return <p class="muted">None yet.</p>;
  return (
    <ol class="events">
      {events.map((event) => {
        const { text, look } = eventWords(event);
        return (
          <li key={event.number}>
            <time dateTime={event.time.toJSON()}>{timeText(event.time)}</time>
            {look ? <Mark look={look} /> : <span class="mark" />}
            <span>
              {event.type.startsWith("member-") ? (
                <MemberLink name={event.subject} />
              ) : (
                <strong>{short(event.subject)}</strong>
              )}{" "}
              {clipped(text)}
            </span>
          </li>
        );
      })}
    </ol>
  );
}
