/** Subscribes to a channel, and shows its latest messages as `hearsay channel listen` prints them. */
import type { JSX, TargetedSubmitEvent } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { useDashboard } from "../common/dashboard.ts";
import { Field } from "../common/fields.tsx";
import { clipped, short } from "../common/text.ts";
import { valueText } from "../common/use-state-keys.ts";

interface ListenProps {
  /** Empty: none. */
  readonly channel: string;
  readonly scope: string;
  onChannel(channel: string): void;
}

/** Data of the events `message`, `missed` and `problem`. */
type Received = { from: string; value?: unknown; reason: string; message: string };

/** Most messages that are shown. A longer list would push the other parts of the view off the screen. */
const MOST_MESSAGES = 10;

export function Listen({ channel, scope, onChannel }: ListenProps): JSX.Element {
  const { api, obstacle } = useDashboard();
  const [typed, setTyped] = useState("");
  const [status, setStatus] = useState("");
  const [lines, setLines] = useState<readonly (readonly [from: string, text: string])[]>([]);
  /** A subscription continues at this position after the page was hidden or the agent was away. */
  const position = useMemo<{ lastEventId?: string }>(() => ({}), [channel, scope]);
  useEffect(() => {
    setStatus("");
    if (channel === "" || obstacle !== undefined) return;
    const ending = new AbortController();
    const { signal } = ending;
    const listen = async () => {
      if (position.lastEventId === undefined) setLines([]);
      setStatus("Subscribing …");
      const events = await api.stream(`v1/channels/${encodeURIComponent(channel)}?scope=${scope}`, {
        signal,
        ...position,
      });
      setStatus(`Listening to ${short(channel)}. The latest ${MOST_MESSAGES} messages, newest first:`);
      for await (const event of events) {
        if (event.id !== undefined) position.lastEventId = event.id;
        const data = event.data as Received;
        const add = (from: string, text: string) =>
          setLines((old) => [[from, text], ...old.slice(0, MOST_MESSAGES - 1)]);
        if (event.type === "message") add(short(data.from), clipped(valueText(data)));
        else if (event.type === "missed") add("Missed", data.reason);
        else if (event.type === "problem") return data.message;
      }
      return "the connection was closed";
    };
    void listen()
      .catch((error: Error) => error.message)
      .then((reason) => signal.aborted || setStatus(`Not listening: ${reason}`));
    return () => ending.abort();
  }, [api, channel, scope, obstacle, position]);
  const toggle = (event: TargetedSubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    // The field disappears, so it cannot keep the focus.
    event.currentTarget.closest("form")!.querySelector("button")!.focus();
    onChannel(channel === "" ? typed : "");
  };
  return (
    <section class="panel action" aria-label="Listen to a channel">
      <h2>Listen to a channel</h2>
      <form onSubmit={toggle}>
        <fieldset disabled={obstacle !== undefined}>
          {channel === "" && <Field title="Channel" value={typed} onValue={setTyped} />}
          <button type="submit">{channel === "" ? "Listen" : "Stop listening"}</button>
        </fieldset>
      </form>
      <p class="muted small" role="status">
        {obstacle ?? status}
      </p>
      <ol class="messages">
        {lines.map(([from, text], i) => (
          <li key={i}>
            <strong>{from}</strong> <pre>{text}</pre>
          </li>
        ))}
      </ol>
    </section>
  );
}
