/** The frame of all views: navigation, the state of the pool in one sentence, and the form for the token. */

import type { Activity } from "@hearsay/agent/http/activity/schema";
import type { JSX } from "preact";
import { ActionsView } from "./actions/actions-view.tsx";
import { ActivityView } from "./activity/activity-view.tsx";
import { type MemberHealth, useHealth } from "./activity/health.ts";
import { Warnings } from "./activity/health-view.tsx";
import type { Polled } from "./api/poll.ts";
import { useDashboard } from "./common/dashboard.ts";
import { Mark } from "./common/mark.tsx";
import { showTextPlainly } from "./common/plain-text.ts";
import { type Route, useRoute, VIEWS } from "./common/route.ts";
import { capitalised, countText, short } from "./common/text.ts";
import { usePolled } from "./common/use-polled.ts";
import { PoolDataView } from "./data/data-view.tsx";
import { FlowView } from "./flow/flow-view.tsx";
import { MapView } from "./map/map-view.tsx";
import { MemberPage } from "./members/member-page.tsx";
import { MembersView } from "./members/members-view.tsx";
import { LOOK_WORDS, LOOKS } from "./pool/look.ts";
import { TokenForm } from "./token-form.tsx";
import { verdictOf, withHealth } from "./verdict.ts";
import { RolloutAlerts, RolloutPage } from "./versions/rollout-page.tsx";
import { VersionsView } from "./versions/versions-view.tsx";

showTextPlainly();

const ICON = new URL("../../icon.svg", import.meta.url).href;

export function App(): JSX.Element {
  const dashboard = useDashboard();
  const { link, pool, isOfProgram } = dashboard;
  const views = VIEWS.filter((view) => !isOfProgram || view !== "actions");
  const wanted = useRoute();
  const route: Route = views.includes(wanted.view) ? wanted : { view: "map" };
  const activity = usePolled<Activity>(dashboard, "v1/activity", 2000);
  const health = useHealth(dashboard, activity);
  return (
    <>
      <header class="bar">
        <a class="brand" href="#map">
          <img src={ICON} alt="" width="22" height="22" />
          Hearsay
        </a>
        <nav class="views" aria-label="Views">
          {views.map((view) => (
            <a key={view} href={`#${view}`} aria-current={route.view === view ? "page" : undefined}>
              {capitalised(view)}
            </a>
          ))}
        </nav>
        <LinkSign />
      </header>
      {link.state.type === "locked" ? (
        <TokenForm isOfProgram={isOfProgram} isWrong={link.state.isWrong} onToken={(token) => link.unlock(token)} />
      ) : (
        <>
          <Verdict health={health} />
          {link.state.type === "live" && <Warnings health={health} />}
          {route.view !== "versions" && <RolloutAlerts />}
          <main class={link.state.type === "live" ? undefined : "outdated"}>
            {/* A loaded list has at least the agent itself. Before that, the views would describe an empty pool. */}
            {pool.members.length > 0 && <View route={route} activity={activity} health={health} />}
          </main>
          <footer>
            How does gossip work? <a href="lab.html">Try it in the lab</a>
          </footer>
        </>
      )}
    </>
  );
}

interface ViewProps {
  readonly route: Route;
  readonly activity: Polled<Activity>;
  readonly health: readonly MemberHealth[];
}

function View({ route, activity, health }: ViewProps): JSX.Element {
  switch (route.view) {
    case "map":
      return <MapView />;
    case "members":
      return route.name === undefined ? <MembersView /> : <MemberPage key={route.name} name={route.name} />;
    case "activity":
      return <ActivityView name={route.name} activity={activity} health={health} />;
    case "data":
      return <PoolDataView />;
    case "versions":
      return route.name === undefined ? <VersionsView /> : <RolloutPage name={route.name} />;
    case "flow":
      return <FlowView />;
    case "actions":
      return <ActionsView />;
  }
}

/** The agent whose view of the pool this is, and whether the page is connected to it. */
function LinkSign(): JSX.Element {
  const { link, pool } = useDashboard();
  const { type } = link.state;
  const word = { live: "live", lost: "not connected", connecting: "connecting", locked: "locked" }[type];
  return (
    <p class={`link-sign ${type}`}>
      {pool.self && <span class="self">as {short(pool.self)} sees it</span>}
      <span class="sign">{word}</span>
    </p>
  );
}

function Verdict({ health }: { readonly health: readonly MemberHealth[] }): JSX.Element {
  const dashboard = useDashboard();
  const { pool, link } = dashboard;
  const verdict = verdictOf(pool, link.state, dashboard.now(), dashboard.isOfProgram);
  const { look, headline, detail } = withHealth(verdict, health);
  const counts = pool.count();
  const always = pool.members.length > 0 ? ["alive", "suspect", "failed"] : [];
  const shown = LOOKS.filter((one) => counts[one] > 0 || always.includes(one));
  return (
    <section class={`verdict ${look}`} aria-label="State of the pool">
      <div>
        <div role="status">
          <h1>{headline}</h1>
        </div>
        <p>{detail}</p>
      </div>
      <ul class="counts">
        {shown.map((one) => (
          <li key={one} class={counts[one] === 0 ? "none" : ""}>
            <Mark look={one} />
            <strong>{countText(counts[one])}</strong> {LOOK_WORDS[one]}
          </li>
        ))}
      </ul>
    </section>
  );
}
