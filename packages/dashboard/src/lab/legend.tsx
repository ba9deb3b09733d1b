/** Explains the shapes and colours that the present pool and story can have. Each colour has one meaning, for dots and messages. */
import { isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { knowsColour, stageWords } from "./marks.ts";
import type { StoryFrame } from "./protocol.ts";

interface LegendProps {
  readonly settings: LabSettings;
  readonly story: StoryFrame | undefined;
}

export function Legend({ settings: { mode }, story }: LegendProps): JSX.Element {
  const [knows, suspects] = story ? stageWords[story.subject.kind] : [];
  const isSwim = mode === "swim";
  const isVerdict = story !== undefined && story.subject.kind !== "rumour";
  const members = [
    ["idle", "M8 3a5 5 0 1 0 0 10A5 5 0 0 0 8 3", "runs"],
    ["suspect", "M8 1l7 7-7 7-7-7z", isSwim && suspects],
    [knowsColour(story), "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2", knows],
    ["down", "M3 3l10 10M13 3 3 13", "is down"],
    ["down", "M5 3v10M11 3v10", "stands still"],
  ] as const;
  const messages = [
    ["muted", isSwim ? "ping or ack" : isEpidemic(mode) ? mode !== "push" && "question" : "heartbeat"],
    ["relay", isSwim && isVerdict && "indirect ping"],
    ["informed", story && !isVerdict && "rumour"],
    ["suspect", isSwim && isVerdict && "suspicion"],
    ["dead", isVerdict && "“It is dead”"],
    ["refuted", isSwim && isVerdict && "“I am alive”"],
  ] as const;
  return (
    <section class="legend small" aria-label="Legend">
      <ul aria-label="Members">
        {members
          .filter(([, , text]) => text)
          .map(([colour, path, text]) => (
            <li key={path}>
              <svg viewBox="0 0 16 16" aria-hidden="true" class={colour}>
                <path d={path} />
              </svg>
              {text}
            </li>
          ))}
      </ul>
      <ul aria-label="Messages">
        {messages
          .filter(([, text]) => text)
          .map(([colour, text]) => (
            <li key={colour}>
              <span class={`dash ${colour}`} aria-hidden="true" />
              {text}
            </li>
          ))}
      </ul>
    </section>
  );
}
