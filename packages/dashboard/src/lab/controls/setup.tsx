/** The settings of the pool. Each change creates a new pool, in which the last action is repeated: so the two can be compared. */
import {
  hasHearsayNodes,
  isEpidemic,
  type LabMode,
  type LabSettings,
  mostHearsayNodes,
} from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import type { Lab } from "../model/lab.ts";
import { countText, timeText } from "../model/text.ts";

const modes: readonly (readonly [LabMode, string, string])[] = [
  [
    "swim",
    "SWIM",
    "Random pings find dead members, and gossip reports them to all. Hearsay, memberlist and Serf work like this.",
  ],
  ["push", "Push", "In each round, members that have the rumour send it to others."],
  ["pull", "Pull", "In each round, members without the rumour ask others for it."],
  ["push-pull", "Push-pull", "Both in the same round: fast at the start and at the end."],
  [
    "heartbeats",
    "Heartbeats",
    "Every member sends a heartbeat to every other one. The traffic grows with the square of the pool.",
  ],
  [
    "central",
    "Master",
    "All heartbeats go to member 0, the master, which reports dead members to the others. Without the master, deaths stay unknown.",
  ],
];

const switches = [
  ["lifeguard", "Lifeguard", "slow members accuse later"],
  ["indirectPings", "Indirect pings", "three others try before a suspicion"],
  ["signedClaims", "Signed claims", "a false verdict is only a suspicion"],
  ["crashReports", "Crash reports", "a refused connection reveals a crash"],
] as const;

const sizes = [5, 10, 20, 50, 100, 200, 500, 1000, 2000, 5000];
/** Heartbeats from all to all would be 25 million a second with 5000 members. */
const mostWithHeartbeats = 500;
const intervals = [50, 100, 200, 500, 1000, 2000];
/** Six digits, so that a seed is easy to read and to type. */
const mostSeed = 999_999;
const losses = [0, 0.01, 0.05, 0.1, 0.2, 0.3, 0.5];

export function Setup({ lab }: { readonly lab: Pick<Lab, "settings" | "change"> }): JSX.Element {
  const { settings } = lab;
  const { mode, members, fanout, intervalMs, loss, seed } = settings;
  const hasFanout = mode === "swim" || isEpidemic(mode);
  const set = (key: keyof LabSettings, isOn: boolean) =>
    lab.change(fitted(settings, { [key]: key === "indirectPings" ? 3 * Number(isOn) : isOn }));
  return (
    <section class="setup" aria-labelledby="setup-title">
      <h2 id="setup-title">Change the pool</h2>
      <p class="small muted">A change repeats your last action.</p>
      <div class="sliders">
        <Choice
          label="Members"
          values={sizes.filter((size) => size <= mostMembers(settings))}
          value={members}
          text={countText}
          onChange={(value) => lab.change({ members: value })}
        />
        <Choice
          label="Fan-out"
          values={[1, 2, 3, 4, 5, 6]}
          value={fanout}
          text={(value) => (hasFanout ? `${value} ${value === 1 ? "other" : "others"} a round` : "not used")}
          isDisabled={!hasFanout}
          onChange={(value) => lab.change({ fanout: value })}
        />
        <Choice
          label={hasFanout ? "Gossip interval" : "Heartbeat interval"}
          values={intervals}
          value={intervalMs}
          text={timeText}
          onChange={(value) => lab.change({ intervalMs: value })}
        />
        <Choice
          label="Lost messages"
          values={losses}
          value={loss}
          text={(value) => `${Math.round(100 * value)} %`}
          onChange={(value) => lab.change({ loss: value })}
        />
      </div>
      <fieldset class="modes" aria-describedby="mode-about">
        <legend>Protocol</legend>
        {modes.map(([value, title]) => (
          <label key={value} class="mode">
            <input
              type="radio"
              name="mode"
              checked={mode === value}
              onChange={() => lab.change(forMode(settings, value))}
            />
            {title}
          </label>
        ))}
      </fieldset>
      <p id="mode-about" class="small muted">
        {modes.find(([value]) => value === mode)![2]}
      </p>
      {mode === "swim" && (
        <div class="switches">
          {switches.map(([key, title, about]) => (
            <label key={key}>
              <input
                type="checkbox"
                checked={Boolean(settings[key])}
                onChange={(event) => set(key, event.currentTarget.checked)}
              />{" "}
              {title} <span class="small muted">{about}</span>
            </label>
          ))}
        </div>
      )}
      <Seed seed={seed} onSeed={(value) => lab.change({ seed: value })} />
    </section>
  );
}

/** Gossip and heartbeats have different usual intervals. */
function forMode(settings: LabSettings, mode: LabMode): Partial<LabSettings> {
  const isHeartbeat = (one: LabMode) => one === "heartbeats" || one === "central";
  const intervalMs =
    isHeartbeat(mode) === isHeartbeat(settings.mode) ? settings.intervalMs : isHeartbeat(mode) ? 1000 : 200;
  return fitted(settings, { mode, intervalMs, signedClaims: false, crashReports: false });
}

/** The changes, with fewer members if the new pool cannot have so many. */
export function fitted(settings: LabSettings, changes: Partial<LabSettings>): Partial<LabSettings> {
  return { ...changes, members: Math.min(settings.members, mostMembers({ ...settings, ...changes })) };
}

function mostMembers(settings: LabSettings): number {
  if (hasHearsayNodes(settings)) return mostHearsayNodes;
  return settings.mode === "heartbeats" ? mostWithHeartbeats : Number.POSITIVE_INFINITY;
}

/**
 * The text of a field that shows a setting. The field keeps the visitor's unfinished input, although the page is redrawn while time runs.
 * Preact rewrites a field unless its `value` is the identical string, and a rewrite cancels the browser's event `change`.
 */
function useEntry(setting: number): [entry: string, setEntry: (entry: string) => void] {
  const [entry, setEntry] = useState(String(setting));
  useLayoutEffect(() => setEntry(String(setting)), [setting]);
  return [entry, setEntry];
}

function Seed({ seed, onSeed }: { readonly seed: number; onSeed(seed: number): void }): JSX.Element {
  const [entry, setEntry] = useEntry(seed);
  const choose = (value: number) => {
    setEntry(String(value));
    onSeed(value);
  };
  return (
    <div class="seed">
      <label>
        Random seed{" "}
        <input
          type="number"
          min={0}
          max={mostSeed}
          value={entry}
          onInput={({ currentTarget }) => setEntry(currentTarget.value)}
          onChange={({ currentTarget }) => choose(wholeNumber(currentTarget.value))}
        />
      </label>
      <button type="button" onClick={() => choose((wholeNumber(entry) + 1) % (mostSeed + 1))}>
        Repeat with other random choices
      </button>
      <span class="small muted">The same number always gives the same history.</span>
    </div>
  );
}

function wholeNumber(text: string): number {
  return Math.min(mostSeed, Math.max(0, Math.floor(Number(text) || 0)));
}

interface ChoiceProps {
  readonly label: string;
  readonly values: readonly number[];
  readonly value: number;
  readonly isDisabled?: boolean;
  text(value: number): string;
  onChange(value: number): void;
}

/** A slider over a few values. A drag changes the setting when it ends. */
function Choice({ label, values, value, isDisabled = false, text, onChange }: ChoiceProps): JSX.Element {
  const [place, setPlace] = useEntry(values.findIndex((one) => one >= value));
  const shown = text(values[Number(place)] ?? value);
  return (
    <label class="choice">
      <span>{label}</span>
      <span>{shown}</span>
      <input
        type="range"
        min={0}
        max={values.length - 1}
        value={place}
        disabled={isDisabled}
        aria-valuetext={shown}
        onInput={({ currentTarget }) => setPlace(currentTarget.value)}
        onChange={({ currentTarget }) => onChange(values[Number(currentTarget.value)]!)}
      />
    </label>
  );
}
