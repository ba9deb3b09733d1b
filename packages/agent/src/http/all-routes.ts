/** All routes of the HTTP API, in the order of the OpenAPI document. */
import * as v from "valibot";
import type { OperationTable } from "../operations/operation.ts";
import { jsonRoute, type Route } from "./base/route.ts";
import { openApi } from "./openapi.ts";
import { operationRoutes } from "./operation-routes.ts";
import { ACTIVITY_ROUTE, SURVEY_ROUTE } from "./routes/activity.ts";
import { CONFIG_ROUTE } from "./routes/config.ts";
import { COORDINATE_ROUTES } from "./routes/coordinates.ts";
import { eventRoutes } from "./routes/events.ts";
import { HEALTH_ROUTES } from "./routes/health.ts";
import { KEY_ROUTES } from "./routes/keys.ts";
import { MEMBER_ROUTES } from "./routes/members.ts";
import { METRICS_ROUTES } from "./routes/metrics.ts";
import { POOL_ROUTES } from "./routes/pool.ts";
import { QUERY_ROUTES } from "./routes/queries.ts";
import { STATS_ROUTES } from "./routes/stats.ts";

export function allRoutes(tables: readonly OperationTable[]): readonly Route[] {
  let document: Record<string, unknown> | undefined;
  const routes: readonly Route[] = [
    ...MEMBER_ROUTES,
    ...POOL_ROUTES,
    ...eventRoutes(tables),
    ...QUERY_ROUTES,
    ...METRICS_ROUTES,
    ...HEALTH_ROUTES,
    CONFIG_ROUTE,
    ...COORDINATE_ROUTES,
    ...KEY_ROUTES,
    ...STATS_ROUTES,
    ACTIVITY_ROUTE,
    SURVEY_ROUTE,
    ...tables.flatMap(operationRoutes),
    jsonRoute({
      method: "GET",
      path: "/openapi.json",
      summary: "The description of these routes in OpenAPI 3.1.",
      isPublic: true,
      answer: v.record(v.string(), v.unknown()),
      run: () => (document ??= openApi(routes)),
    }),
  ];
  return routes;
}
