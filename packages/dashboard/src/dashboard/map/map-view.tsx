/** The map of the pool, with the selected member below it and the latest events beside it. */
import "./map.css";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useDashboard, useKept } from "../common/dashboard.ts";
import { EventList } from "../common/event-list.tsx";
import { Mark } from "../common/mark.tsx";
import { memberAddress } from "../common/route.ts";
import { addressText, countText, numberText, short } from "../common/text.ts";
import { partialText, useStateKeys, valueText } from "../common/use-state-keys.ts";
import { LOOK_WORDS, lookOf } from "../pool/look.ts";
import { useMedia } from "./browser-hooks.ts";
import { colouring, readTokens } from "./colours.ts";
import { MapCanvas } from "./map-canvas.tsx";
import { MapChoices } from "./map-choices.tsx";
import { OtherZones } from "./other-zones.tsx";

/** Most events that are listed beside the map. Higher values make the page longer. */
const SHOWN_EVENTS = 18;

export function MapView(): JSX.Element {
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const isDark = useMedia("(prefers-color-scheme: dark)");
  const tokens = useMemo(readTokens, [isDark]);
  const { entries: stateKeys = [], answer, problem } = useStateKeys(dashboard, "");
  const gap = problem === undefined ? partialText(answer) : `The keys are not known: ${problem}`;
  const [colourBy, setColourBy] = useKept("map colourBy", "status");
  const [chosenPlace, setPlaceBy] = useKept<string | undefined>("map chosenPlace", undefined);
  const hasZones = useMemo(
    () => new Set(pool.members.flatMap(({ tags }) => tags.zone ?? [])).size > 1,
    [pool, pool.shape],
  );
  const placeBy = chosenPlace ?? (hasZones ? "zone" : "ring");
  const [selected, select] = useState("");
  const [hovered, hover] = useState("");
  const colours = colouring(colourBy, { members: pool.members, stateKeys, tokens, isDark });
  const shown = pool.member(hovered) ?? pool.member(selected);
  const name = colourBy.replace(/^\w+:/, "");
  const entry = stateKeys.find(({ member, key }) => member === shown?.name && `state:${key}` === colourBy);
  const value = entry
    ? valueText(entry)
    : Object.entries(shown?.tags ?? {}).find(([tag]) => `tag:${tag}` === colourBy)?.[1];
  const [least, most] = colours.scale ?? [];
  return (
    <div class="map-view">
      <div>
        <MapChoices
          pool={pool}
          stateKeys={stateKeys}
          placeBy={placeBy}
          colourBy={colourBy}
          onPlaceBy={setPlaceBy}
          onColourBy={setColourBy}
        />
        {gap && colourBy.startsWith("state:") && <p class="note">{gap}</p>}
        {(colours.legend.length > 0 || least) && (
          <ul class="legend">
            {least && most && (
              <li>
                {numberText(least.value)}{" "}
                <span class="scale" style={{ background: `linear-gradient(90deg, ${least.colour}, ${most.colour})` }} />{" "}
                {numberText(most.value)}
              </li>
            )}
            {colours.legend.map(({ colour, text, count }) => (
              <li key={text}>
                <span class="swatch" style={{ background: colour }} />
                {short(text)} <span class="muted">{countText(count)}</span>
              </li>
            ))}
          </ul>
        )}
        <MapCanvas
          placeBy={placeBy}
          tokens={tokens}
          selected={selected}
          hovered={hovered}
          colouring={colours}
          colourBasis={[colourBy, colourBy.startsWith("state:") && stateKeys, colourBy !== "status" && pool.count()]}
          onSelect={select}
          onHover={hover}
        />
        <p class="map-foot">
          {shown ? (
            <>
              <Mark look={lookOf(shown)} /> <strong>{short(shown.name)}</strong> {LOOK_WORDS[lookOf(shown)]},{" "}
              {addressText(shown)}
              {value !== undefined && `, ${short(name)} = ${short(value)}`}{" "}
              {shown.name === selected && <a href={memberAddress(shown.name)}>Why? All details</a>}
            </>
          ) : (
            <span class="muted">Choose a point to see its member.</span>
          )}
        </p>
        <OtherZones />
      </div>
      <section class="latest" aria-labelledby="latest-title">
        <h2 id="latest-title">Latest events</h2>
        <EventList events={pool.events.slice(0, SHOWN_EVENTS)} />
      </section>
    </div>
  );
}
