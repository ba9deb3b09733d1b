/** `GET /metrics`, which Prometheus scrapes. */
import { METRICS_CONTENT_TYPE } from "@hearsay/node/metrics/text";
import * as v from "valibot";
import { described, switchParameter } from "../base/describe.ts";
import { type Route, textRoute } from "../base/route.ts";

export const METRICS_ROUTES: readonly Route[] = [
  textRoute({
    method: "GET",
    path: "/metrics",
    summary: "Metrics in Prometheus' text format.",
    query: v.object({
      "serf-names": described(
        "Add the metrics of Serf and memberlist, under their names.",
        v.optional(switchParameter, "false"),
      ),
    }),
    textType: METRICS_CONTENT_TYPE,
    run: ({ host, query }) => host.metrics({ serfNames: query["serf-names"] }),
  }),
];
