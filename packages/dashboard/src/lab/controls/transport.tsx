/** Controls for time: pause, step, rewind, speed, and the line of everything that has happened. */
import type { JSX } from "preact";
import type { Lab } from "../model/lab.ts";
import { speedText } from "../model/speed.ts";
import { timeText } from "../model/text.ts";
import { Icon } from "./icons.tsx";

const speeds = [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30] as const;

export function Transport({ lab }: { readonly lab: Lab }): JSX.Element {
  const { frame, isPlaying, reachedMs, soughtMs } = lab;
  const now = soughtMs ?? frame?.now ?? 0;
  const startOfStory = frame?.story?.startedAt ?? 0;
  const back = now > startOfStory + 1 ? startOfStory : 0;
  const pace = soughtMs !== undefined ? "computing …" : isPlaying ? speedText(lab.speed) : "stopped";
  return (
    <fieldset class="transport" aria-label="Time">
      <div class="transport-row">
        <button type="button" onClick={() => lab.seek(back)} title="Back to the last action, then to the start">
          <Icon name="rewind" />
          Rewind
        </button>
        <button type="button" class="run" onClick={() => (isPlaying ? lab.pause() : lab.play())}>
          <Icon name={isPlaying ? "pause" : "play"} />
          {isPlaying ? "Stop time" : "Run"}
        </button>
        <button type="button" onClick={() => lab.step()}>
          <Icon name="step" />
          Step
        </button>
        <label class="speed">
          <span class="unseen">Speed</span>
          <select
            value={String(lab.chosenSpeed ?? "")}
            onChange={({ currentTarget: { value } }) => {
              lab.chosenSpeed = value === "" ? undefined : Number(value);
            }}
          >
            <option value="">Automatic speed</option>
            {speeds.map((speed) => (
              <option key={speed} value={String(speed)}>
                {speedText(speed)}
              </option>
            ))}
          </select>
        </label>
      </div>
      <label class="timeline">
        <span class="unseen">Time since the start</span>
        <input
          type="range"
          // An arrow key then moves by a hundredth of the timeline.
          step="any"
          min={0}
          max={Math.max(1, Math.ceil(reachedMs))}
          value={Math.round(now)}
          aria-valuetext={timeText(now)}
          // Running time would pull the thumb away from the pointer.
          onPointerDown={() => lab.pause()}
          onInput={({ currentTarget }) => {
            lab.pause();
            lab.seek(Math.round(Number(currentTarget.value)));
          }}
        />
        <span class="marks" aria-hidden="true">
          {frame?.script.map(({ at, action }) => (
            <span
              key={`${at} ${action.type}`}
              class="mark"
              style={{ left: `${(100 * at) / Math.max(1, reachedMs)}%` }}
            />
          ))}
        </span>
      </label>
      <p class="small muted clock">
        {timeText(now)} since the start, {pace}
      </p>
    </fieldset>
  );
}
