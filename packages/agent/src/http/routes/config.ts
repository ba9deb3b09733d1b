/** The route of the agent's configuration. */
import * as v from "valibot";
import { shownConfig } from "../../config/shown-config.ts";
import { described } from "../base/describe.ts";
import { jsonRoute, type Route } from "../base/route.ts";

export const CONFIG_ROUTE: Route = jsonRoute({
  method: "GET",
  path: "/v1/config",
  summary: "The current configuration, without encryption keys, tokens, tag values and commands.",
  answer: described("Settings by the keys of configuration files.", v.record(v.string(), v.unknown())),
  run: ({ host }) => shownConfig(host.config),
});
