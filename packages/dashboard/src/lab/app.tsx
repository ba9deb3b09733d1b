/** The lab's page. */
import { defaultSettings, type LabAction, type LabSettings } from "@hearsay/experiments/lab/index";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { fitted, Setup } from "./controls/setup.tsx";
import { Transport } from "./controls/transport.tsx";
import { VerbBar } from "./controls/verb-bar.tsx";
import type { Verb } from "./controls/verbs.ts";
import type { Lab } from "./model/lab.ts";
import { narrate } from "./model/narration.ts";
import { Legend } from "./picture/legend.tsx";
import { PoolView } from "./picture/pool-view.tsx";
import { Announced } from "./results/announced.tsx";
import { Curve, CurveKey } from "./results/curve.tsx";
import { Comparison, Costs, Figures } from "./results/figures.tsx";
import { MemberList } from "./results/member-list.tsx";
import { Repeat } from "./results/repeat.tsx";
import { TourCard } from "./tours/tour-card.tsx";
import { showTourLink, useTourLink } from "./tours/tour-link.ts";
import { TourList } from "./tours/tour-list.tsx";
import type { Tour } from "./tours/tours.ts";
import { useLab } from "./use-lab.ts";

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
  const compares = visit === undefined || visit.tour.steps[visit.step]!.compares;
  const run = lab.runs?.run;
  const previous = compares ? lab.runs?.previous : undefined;
  const chart = visit?.tour.chart ?? "curve";
  const said = lab.hasFailed ? failed : frame === undefined || lab.isStarting ? starting : narrate(settings, frame);

  return (
    <>
      <header class="top">
        <h1>Hearsay lab: how gossip spreads through a pool of machines</h1>
        <p class="prose">
          Each dot is a machine that knows the others. Gossip needs no master. Infect a member,{" "}
          <a href="#course">take the course</a>, or <a href="#manual">find the manual</a>.
        </p>
        {unknownTour !== undefined && !visit && (
          <p role="alert">The lab has no tour “{unknownTour}”. Choose a tour from the course.</p>
        )}
      </header>
      <main class="lab">
        <div class="bench" data-tour-chart={visit && (compares ? "costs" : chart)}>
          {visit && <TourCard lab={lab} {...visit} onGo={goTo} onEnd={endTour} />}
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
            {frame && run && run.story.audience > 0 && chart === "curve" && (
              <section aria-label="Measured and expected">
                <Curve run={run} previous={previous} now={frame.now} />
                <CurveKey run={run} previous={previous} />
                {compares && <Costs run={run} previous={previous} />}
                {!visit && <Figures {...run} />}
              </section>
            )}
          </div>
          <TourList running={visit?.tour} isFirst={!visit && tried.size === 0} onTour={(tour) => goTo(tour, 0)} />
        </div>
        <Repeat lab={lab} />
        {/* The page refers to no other site, and its server has only the built pages. */}
        <p id="manual">
          Hearsay's manual begins at <code>docs/README.md</code>, in a clone and in <code>node_modules/hearsay</code>.{" "}
          <code>docs/internals/lab.md</code> explains this page.
        </p>
      </main>
    </>
  );
}

const starting = { headline: "The simulator starts …", detail: "Large pools take some seconds." };
const failed = { headline: "The simulator has failed.", detail: "Load the page again." };

/** Shows a step of a tour. A step needs the pool or the curve of the steps before it. */
function show(lab: Lab, tour: Tour, step: number, isNext: boolean): void {
  const first = isNext ? step : 0;
  lab.chosenSpeed = tour.steps[step]!.speed;
  for (const [i, { pool, actions = [], until }] of tour.steps.slice(first, step + 1).entries()) {
    if (pool !== undefined) lab.change({ ...defaultSettings, ...pool }, false);
    for (const action of actions) lab.act(action);
    lab.aim(until);
    if (first + i < step) lab.skip();
  }
}
