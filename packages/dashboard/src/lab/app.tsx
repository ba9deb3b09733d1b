/** The lab's page. */
import { defaultSettings, type LabAction, type LabSettings } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Announced } from "./announced.tsx";
import { Curve, CurveKey } from "./curve.tsx";
import { Comparison, Figures } from "./figures.tsx";
import type { Lab } from "./lab.ts";
import { Legend } from "./legend.tsx";
import { MemberList } from "./member-list.tsx";
import { narrate } from "./narration.ts";
import { PoolView } from "./pool-view.tsx";
import { Repeat } from "./repeat.tsx";
import { fitted, Setup } from "./setup.tsx";
import { TourCard } from "./tour-card.tsx";
import { showTourLink, useTourLink } from "./tour-link.ts";
import { type Tour, tours } from "./tours.ts";
import { Transport } from "./transport.tsx";
import { useLab } from "./use-lab.ts";
import { VerbBar } from "./verb-bar.tsx";
import type { Verb } from "./verbs.ts";

export function App(): JSX.Element {
  const lab = useLab();
  const [selected, setSelected] = useState<number | undefined>(undefined);
  const [tried, setTried] = useState<ReadonlySet<Verb>>(new Set());
  const [visit, setVisit] = useState<{ readonly tour: Tour; readonly step: number } | undefined>(undefined);

  const { frame, settings } = lab;
  const select = (member: number | undefined) => {
    setSelected(member);
    lab.choose(member);
  };
  const act = (verb: Verb, action: LabAction) => {
    setTried(new Set([...tried, verb]));
    // Only complete nodes tell a crash from a lost machine.
    if (verb === "crash" && !settings.crashReports) lab.change(fitted(settings, { crashReports: true }), false);
    lab.act(action);
  };
  const endTour = () => {
    setVisit(undefined);
    showTourLink(undefined);
    select(undefined);
    lab.chosenSpeed = undefined;
    lab.aim(undefined);
  };
  const goTo = (tour: Tour, step: number) => {
    setVisit({ tour, step });
    showTourLink(tour);
    select(tour.steps[step]!.chosen);
    show(lab, tour, step, visit?.tour === tour && step === visit.step + 1);
  };
  const unknownTour = useTourLink((tour) => goTo(tour, 0));
  const change = (changes: Partial<LabSettings>) => {
    if (visit) endTour();
    lab.change(changes);
  };
  const chosen = selected !== undefined && selected < settings.members ? selected : undefined;
  const story = frame?.story;
  const chart = visit?.tour.chart ?? "curve";
  const said = frame === undefined || lab.isStarting ? starting : narrate(settings, frame);

  return (
    <>
      <header class="top">
        <h1>How gossip spreads through a pool of machines</h1>
        <p class="prose">
          Each dot is a machine that knows the others. There is no master. Infect a member, and watch the rumour spread.
        </p>
        {unknownTour !== undefined && !visit && (
          <p role="alert">The lab has no tour “{unknownTour}”. Choose a tour from the list at the end of this page.</p>
        )}
      </header>
      <main class="lab">
        <div class="bench">
          {visit && (
            <TourCard
              lab={lab}
              {...visit}
              onStep={(step) => (step === undefined ? endTour() : goTo(visit.tour, step))}
            />
          )}
          <section class="said" aria-label="What happens">
            <p class="headline">{said.headline}</p>
            <Announced text={said.headline} />
            {!visit && <p class="prose">{said.detail}</p>}
          </section>
          <div class="pool">
            <PoolView
              lab={lab}
              selected={chosen}
              onSelect={select}
              onCut={(members) => visit || act("cut", { type: "cut", members })}
            />
            <Legend settings={settings} frame={frame} />
            {/* During a tour, only its steps change the pool and the time. */}
            {!visit && (
              <>
                <VerbBar lab={lab} selected={chosen} tried={tried} onAct={act} />
                <p class="small muted hint">
                  Click a dot to see its member list. Draw a line across the ring to cut the network.
                </p>
                <Transport lab={lab} />
              </>
            )}
          </div>
          {chosen !== undefined && <MemberList lab={lab} chosen={chosen} />}
          <Setup lab={{ settings, change }} />
          <div class="measured">
            {frame && chart === "comparison" && <Comparison frame={frame} />}
            {frame && story && chart === "curve" && (
              <section aria-label="Measured and expected">
                <Curve settings={settings} story={story} now={frame.now} />
                <CurveKey story={story} />
                {!visit && <Figures settings={settings} story={story} />}
              </section>
            )}
            {story === undefined && visit === undefined && (
              <p>
                Or take a tour of a minute:{" "}
                <button type="button" onClick={() => goTo(tours[0]!, 0)}>
                  {tours[0]!.title}
                </button>
              </p>
            )}
          </div>
        </div>
        <section class="tours" aria-labelledby="tours-title">
          <h2 id="tours-title">Ten short tours</h2>
          <ol>
            {tours.map((tour) => (
              <li key={tour.id}>
                <button type="button" aria-pressed={visit?.tour === tour} onClick={() => goTo(tour, 0)}>
                  {tour.title}
                </button>
              </li>
            ))}
          </ol>
        </section>
        <Repeat lab={lab} />
      </main>
    </>
  );
}

const starting = { headline: "The simulator starts …", detail: "Large pools take some seconds." };

/** Shows a step of a tour. A step without a pool of its own needs the state of the steps before it. */
function show(lab: Lab, tour: Tour, step: number, isNext: boolean): void {
  const first = isNext ? step : tour.steps.findLastIndex(({ pool }, i) => i <= step && pool !== undefined);
  lab.chosenSpeed = tour.steps[step]!.speed;
  for (const [i, { pool, actions = [], until }] of tour.steps.slice(first, step + 1).entries()) {
    if (pool !== undefined) lab.change({ ...defaultSettings, ...pool }, false);
    for (const action of actions) lab.act(action);
    lab.aim(until);
    if (first + i < step) lab.skip();
  }
}
