/** Events, newest first. */
import type { JSX } from "preact";
import type { PoolEvent } from "../pool/pool.ts";
import { eventWords } from "./event-words.ts";
import { Mark } from "./mark.tsx";
import { memberAddress } from "./route.ts";
import { timeText } from "./text.ts";

export function EventList({ events }: { readonly events: readonly PoolEvent[] }): JSX.Element {
  return (
    <ol class="events">
      {events.map((event) => {
        const { text, look } = eventWords(event);
        return (
          <li key={event.number}>
            <time dateTime={event.time.toISOString()}>{timeText(event.time)}</time>
            {look ? <Mark look={look} /> : <span class="mark" />}
            <span>
              {event.type.startsWith("member-") ? (
                <a href={memberAddress(event.subject)}>{event.subject}</a>
              ) : (
                <strong>{event.subject}</strong>
              )}{" "}
              {text}
            </span>
          </li>
        );
      })}
    </ol>
  );
}
