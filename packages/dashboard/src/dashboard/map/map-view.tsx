/** The map of the pool, with the selected member below it and the latest events beside it. */
import "./map.css";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useDashboard } from "../common/dashboard.ts";
import { EventList } from "../common/event-list.tsx";
import { Mark } from "../common/mark.tsx";
import { memberAddress } from "../common/route.ts";
import { addressText, countText } from "../common/text.ts";
import { useStateKeys } from "../common/use-state-keys.ts";
import { LOOK_WORDS, lookOf } from "../pool/look.ts";
import { useMedia } from "./browser-hooks.ts";
import { colouring, readTokens } from "./colours.ts";
import { MapCanvas } from "./map-canvas.tsx";
import { MapChoices } from "./map-choices.tsx";
import { OtherZones } from "./other-zones.tsx";

const SHOWN_EVENTS = 18;

export function MapView(): JSX.Element {
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const isDark = useMedia("(prefers-color-scheme: dark)");
  const tokens = useMemo(readTokens, [isDark]);
  const stateKeys = useStateKeys(dashboard, "");
  const [colourBy, setColourBy] = useState("status");
  const [chosenPlace, setPlaceBy] = useState<string>();
  const hasZones = useMemo(
    () => new Set(pool.members.flatMap(({ tags }) => tags.zone ?? [])).size > 1,
    [pool, pool.shape],
  );
  const placeBy = chosenPlace ?? (hasZones ? "zone" : "ring");
  const [selected, select] = useState("");
  const [hovered, hover] = useState("");
  const colours = colouring(colourBy, { members: pool.members, stateKeys, tokens, isDark });
  const shown = pool.member(hovered) ?? pool.member(selected);
  return (
    <div class="map-view">
      <div>
        <MapChoices {...{ pool, stateKeys, placeBy, colourBy }} onPlaceBy={setPlaceBy} onColourBy={setColourBy} />
        <MapCanvas
          {...{ placeBy, tokens, selected, hovered }}
          colouring={colours}
          colourBasis={[colourBy, colourBy.startsWith("state:") && stateKeys]}
          onSelect={select}
          onHover={hover}
        />
        <p class="map-foot">
          {shown ? (
            <>
              <Mark look={lookOf(shown)} /> <strong>{shown.name}</strong> {LOOK_WORDS[lookOf(shown)]},{" "}
              {addressText(shown)} {shown.name === selected && <a href={memberAddress(shown.name)}>Why? All details</a>}
            </>
          ) : (
            <span class="muted">Choose a point to see its member.</span>
          )}
        </p>
        {colours.legend.length > 0 && (
          <ul class="legend">
            {colours.legend.map(({ colour, text, count }) => (
              <li key={text}>
                <span class="swatch" style={{ background: colour }} />
                {text} <span class="muted">{countText(count)}</span>
              </li>
            ))}
          </ul>
        )}
        <OtherZones />
      </div>
      <section class="latest" aria-labelledby="latest-title">
        <h2 id="latest-title">Latest events</h2>
        {pool.events.length === 0 ? (
          <p class="muted">None since the agent has started.</p>
        ) : (
          <EventList events={pool.events.slice(0, SHOWN_EVENTS)} />
        )}
      </section>
    </div>
  );
}
