/** The points of the map. The mouse or the arrow keys select a member; Enter or a second click opens its page. */
import type { JSX } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { placeForKey } from "../../slider-keys.ts";
import { useDashboard } from "../common/dashboard.ts";
import { memberAddress } from "../common/route.ts";
import { countText, millisecondsText } from "../common/text.ts";
import { type Coordinate, useCoordinates } from "../common/use-coordinates.ts";
import { LOOK_WORDS, lookOf } from "../pool/look.ts";
import type { Pool } from "../pool/pool.ts";
import { useMedia, useSize } from "./browser-hooks.ts";
import type { Colouring, Tokens } from "./colours.ts";
import { coordinateLayout } from "./coordinate-layout.ts";
import { widestName } from "./draw-names.ts";
import { GroupLabels } from "./group-labels.tsx";
import { groupLayout } from "./group-layout.ts";
import { type Layout, memberAt, ringLayout, type Size } from "./layout.ts";
import type { PlaceBy } from "./map-choices.tsx";
import { Painter } from "./painter.ts";
import type { Scene } from "./scene.ts";

interface MapCanvasProps {
  readonly placeBy: PlaceBy;
  readonly colouring: Colouring;
  /** If one of these values has changed, the colours of all members may be others. */
  readonly colourBasis: readonly unknown[];
  readonly tokens: Tokens;
  /** Names; empty: none. */
  readonly selected: string;
  readonly hovered: string;
  onSelect(name: string): void;
  onHover(name: string): void;
}

/** Largest pool whose members have their names on the ring. */
const MOST_NAMES = 40;
/** Largest number of groups that fit on a low map on a phone. */
const MOST_LOW_GROUPS = 2;

export function MapCanvas(props: MapCanvasProps): JSX.Element {
  const { placeBy, colouring, colourBasis, tokens, selected, hovered, onSelect, onHover } = props;
  const dashboard = useDashboard();
  const { pool } = dashboard;
  const box = useRef<HTMLDivElement>(null);
  const painter = useRef<Painter>(undefined);
  const size = useSize(box);
  const isCalm = useMedia("(prefers-reduced-motion: reduce)");

  useEffect(() => {
    const [members, effects] = box.current!.querySelectorAll("canvas");
    const drawn = new Painter(members!, effects!);
    painter.current = drawn;
    const stop = dashboard.onMemberChange((change) => {
      drawn.play(change, pool.placeOf(change.name), change.from === undefined ? -1 : pool.placeOf(change.from));
    });
    return () => {
      stop();
      drawn.close();
    };
  }, [dashboard, pool]);

  const coordinates = useCoordinates(dashboard, placeBy === "coordinates");
  const layout = useLayout(pool, placeBy, coordinates, size);
  const place = pool.placeOf(selected);
  const scene: Scene = {
    members: pool.members,
    layout,
    colouring,
    tokens,
    size,
    isCalm,
    selected: place,
    hovered: pool.placeOf(hovered),
    basis: [pool.shape, layout, tokens, ...colourBasis],
  };
  useEffect(() => painter.current?.show(scene));

  const nameAt = (event: MouseEvent): string => {
    const { left, top } = box.current!.getBoundingClientRect();
    return pool.members[memberAt(layout, event.clientX - left, event.clientY - top)]?.name ?? "";
  };
  const open = (name: string) => (location.hash = memberAddress(name));
  const onClick = (event: MouseEvent) => {
    const name = nameAt(event);
    if (name !== "" && name === selected) open(name);
    onSelect(name);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === "Enter" && selected !== "") open(selected);
    const next = placeForKey(event.key, place, pool.members.length);
    if (next === undefined) return;
    event.preventDefault();
    onSelect(pool.members[next]?.name ?? "");
  };
  return (
    <div class="map-frame">
      <div
        ref={box}
        class={layout.groups && layout.groups.length > MOST_LOW_GROUPS ? "map high" : "map"}
        role="slider"
        tabIndex={0}
        aria-label="Members on the map"
        aria-valuemin={0}
        aria-valuemax={Math.max(0, pool.members.length - 1)}
        aria-valuenow={Math.max(0, place)}
        aria-valuetext={textOf(pool, place)}
        onKeyDown={onKeyDown}
        onClick={onClick}
        onMouseMove={(event) => onHover(nameAt(event))}
        onMouseLeave={() => onHover("")}
      >
        <canvas />
        <canvas />
        {layout.ring && (
          <p class="map-count" aria-hidden="true">
            <strong>{countText(pool.count().alive)}</strong>
            {`of ${countText(pool.size)} alive`}
          </p>
        )}
        {layout.pxPerMs && <Ruler pxPerMs={layout.pxPerMs} />}
      </div>
      {layout.groups && <GroupLabels groups={layout.groups} members={pool.members} />}
    </div>
  );
}

/** The length of a round number of milliseconds on the map. */
function Ruler({ pxPerMs }: { readonly pxPerMs: number }): JSX.Element {
  const ms = 10 ** Math.floor(Math.log10(150 / pxPerMs));
  return (
    <p class="ruler" style={{ width: `${ms * pxPerMs}px` }}>
      {ms < 1 ? `${Math.round(1000 * ms)} µs` : millisecondsText(ms)}
    </p>
  );
}

function textOf(pool: Pool, place: number): string {
  const member = pool.members[place];
  return member === undefined ? "none selected" : `${member.name}, ${LOOK_WORDS[lookOf(member)]}`;
}

/** Computes new places only after a change of the members, their tags, their coordinates or the size. */
function useLayout(pool: Pool, placeBy: PlaceBy, coordinates: readonly Coordinate[] | undefined, size: Size): Layout {
  return useMemo(() => {
    const { members } = pool;
    if (placeBy === "zone") return groupLayout(members, "zone", size);
    if (placeBy === "coordinates") return coordinateLayout(members, coordinates, size);
    if (placeBy.startsWith("tag:")) return groupLayout(members, placeBy.slice("tag:".length), size);
    const nameWidth = members.length > MOST_NAMES ? 0 : widestName(members);
    return ringLayout(members.length, size, Math.min(140, size.width / 5, nameWidth));
  }, [pool, pool.shape, placeBy, coordinates, size]);
}
