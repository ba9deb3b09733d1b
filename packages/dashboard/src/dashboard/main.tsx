import "../styles/base.css";
import "./dashboard.css";
import { render } from "preact";
import { Api } from "./api/client.ts";
import { Poll } from "./api/poll.ts";
import { App } from "./app.tsx";
import { Dashboard, DashboardContext } from "./common/dashboard.ts";
import { takeToken } from "./common/route.ts";

const dashboard = new Dashboard(new Api(document.body.hasAttribute("data-program") ? new Poll() : undefined));
if (dashboard.isOfProgram) dashboard.pool.self = new URLSearchParams(location.search).get("member") ?? "";
const token = takeToken();
if (token !== undefined) dashboard.api.token = token;
// Also takes a token that is entered into the address of the open page. A new start is the shortest way to use it everywhere.
addEventListener("hashchange", () => {
  const next = takeToken();
  if (next === undefined) return;
  dashboard.api.token = next;
  location.reload();
});
dashboard.start();
render(
  <DashboardContext.Provider value={dashboard}>
    <App />
  </DashboardContext.Provider>,
  document.getElementById("page")!,
);
