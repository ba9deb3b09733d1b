/** Explains the shapes and colours that the present pool and story can have. Each colour has one meaning, for dots and messages. */
import { isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { labelsOf } from "../model/labels.ts";
import { isNews, knowsColour, stageWords } from "../model/marks.ts";
import type { Frame } from "../simulator/protocol.ts";

const smallDot = "M8 3a5 5 0 1 0 0 10A5 5 0 0 0 8 3";
const largeDot = "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2";
const diamond = "M8 1l7 7-7 7-7-7z";

interface LegendProps {
  readonly settings: LabSettings;
  readonly frame: Frame | undefined;
}

export function Legend({ settings: { mode }, frame }: LegendProps): JSX.Element {
  const story = frame?.story;
  const labels = frame && labelsOf(frame);
  const [knows, suspects, forgot] = story ? stageWords[story.subject.kind] : [];
  const isSwim = mode === "swim";
  const isVerdict = story !== undefined && !isNews(story.subject);
  const isJoin = story?.subject.kind === "join";
  const values = [
    ["idle", smallDot, "has no value"],
    ["hollow", largeDot, "has the first write"],
    ["informed", largeDot, labels?.newer && "has the last write"],
  ] as const;
  const stages = [
    [labels ? "hollow" : "idle", smallDot, "runs"],
    ["informed", largeDot, labels?.newer && "has the higher version"],
    ["suspect", diamond, isSwim && suspects],
    [knowsColour(story), largeDot, (!labels || story?.knows !== 0) && knows],
    ["dead faded", smallDot, story?.forgot && forgot],
    ["down", "M3 3l10 10M13 3 3 13", (!labels || labels.texts.includes("")) && "is down"],
    ["down", "M5 3v10M11 3v10", !labels && "is paused"],
  ] as const;
  const members = frame?.values ? values : stages;
  const question = isEpidemic(mode) ? mode !== "push" && "question" : "heartbeat";
  const messages = [
    ["muted", isSwim ? (frame?.values ? "ping, ack or key" : "ping or ack") : question],
    ["relay", isJoin ? "join over TCP" : isSwim && isVerdict && "indirect ping"],
    ["informed", story?.subject.kind === "rumour" && "rumour"],
    ["suspect", isSwim && isVerdict && "suspicion"],
    ["dead", isVerdict && "verdict"],
    ["refuted", isJoin ? "news of the join" : isSwim && isVerdict && "refutation"],
  ] as const;
  return (
    <section class="legend small" aria-label="Legend">
      <ul aria-label="Members">
        {members
          .filter(([, , text]) => text)
          .map(([colour, path, text]) => (
            <li key={colour + path}>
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
