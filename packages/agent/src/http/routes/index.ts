/** All routes of the HTTP API, in the order of the OpenAPI document. */

import { AGGREGATE_ROUTES } from "@hearsay/features/aggregates/agent/routes";
import { CHANNEL_ROUTES } from "@hearsay/features/channels/agent/routes";
import { COUNTER_ROUTES } from "@hearsay/features/counters/agent/routes";
import { FILE_ROUTES } from "@hearsay/features/files/agent/routes";
import { ZONE_ROUTES } from "@hearsay/features/levels/agent/routes";
import { ROLLOUT_ROUTES } from "@hearsay/features/rollouts/agent/routes";
import { STATE_ROUTES } from "@hearsay/features/state/agent/routes";
import type { Route } from "../base/route.ts";
import { CONFIG_ROUTE } from "./config.ts";
import { COORDINATE_ROUTES } from "./coordinates.ts";
import { documentRoute } from "./document.ts";
import { EVENT_ROUTES } from "./events.ts";
import { HEALTH_ROUTES } from "./health.ts";
import { KEY_ROUTES } from "./keys.ts";
import { MEMBER_ROUTES } from "./members.ts";
import { METRICS_ROUTES } from "./metrics.ts";
import { POOL_ROUTES } from "./pool.ts";
import { QUERY_ROUTES } from "./queries.ts";
import { STATS_ROUTES } from "./stats.ts";

export const ROUTES: readonly Route[] = [
  ...MEMBER_ROUTES,
  ...POOL_ROUTES,
  ...EVENT_ROUTES,
  ...QUERY_ROUTES,
  ...METRICS_ROUTES,
  ...HEALTH_ROUTES,
  CONFIG_ROUTE,
  ...STATE_ROUTES,
  ...COUNTER_ROUTES,
  ...AGGREGATE_ROUTES,
  ...CHANNEL_ROUTES,
  ...FILE_ROUTES,
  ...ROLLOUT_ROUTES,
  ...COORDINATE_ROUTES,
  ...KEY_ROUTES,
  ...STATS_ROUTES,
  ...ZONE_ROUTES,
  documentRoute(() => ROUTES),
];
