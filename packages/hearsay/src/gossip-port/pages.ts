/** The data of a program's dashboard, for its mounted page, for `hearsay dashboard`, and for the polls that other members forward. */

import { operationRoutes } from "@hearsay/agent/http/operation-routes";
import { PageData } from "@hearsay/agent/http/page-data";
import { ACTIVITY_ROUTE } from "@hearsay/agent/http/routes/activity";
import { COORDINATE_ROUTES } from "@hearsay/agent/http/routes/coordinates";
import { HEALTH_ROUTES } from "@hearsay/agent/http/routes/health";
import { MEMBER_ROUTES } from "@hearsay/agent/http/routes/members";
import { STATS_ROUTES } from "@hearsay/agent/http/routes/stats";
import { type OperationTable, operation } from "@hearsay/agent/operations/operation";
import * as s from "@hearsay/agent/operations/shape";
import { COUNTER_OPERATIONS } from "@hearsay/features/counters/operations";
import { STATE_OPERATIONS } from "@hearsay/features/state/operations";
import { LEVELS_OPERATIONS } from "@hearsay/fleet/levels/operations";
import { ROLLOUT_OPERATIONS } from "@hearsay/fleet/rollouts/operations";
import type { BaseNode } from "@hearsay/node/api/api";

/** The paths that a program serves, also to peers. None opens storage, or shows messages, encryption keys or settings. */
const PATHS = new Set([
  ...["/v1/members", "/v1/members/{name}", "/v1/self", "/v1/coordinates", "/v1/zones"],
  ...["/v1/health", "/v1/stats/history", "/v1/activity"],
  ...["/v1/state", "/v1/shared", "/v1/counters", "/v1/rollouts"],
]);

/** Time after the last poll for which a node keeps recording events and figures: ms. With lower values, a page that pauses loses its history. */
const KEPT_MS = 60_000;

export function pageDataOf(node: BaseNode): PageData {
  const routes = [
    ...[...MEMBER_ROUTES, ...COORDINATE_ROUTES, ...HEALTH_ROUTES, ...STATS_ROUTES, ACTIVITY_ROUTE],
    ...[STATE_OPERATIONS, COUNTER_OPERATIONS, ROLLOUT_OPERATIONS, LEVELS_OPERATIONS].flatMap(operationRoutes),
  ];
  const served = routes.filter((route) => route.method === "GET" && PATHS.has(route.path));
  return new PageData(node, served);
}

/** Holds the data only while a page polls, so that a node without a reader does no work. */
export class PolledPages {
  readonly #node: BaseNode;
  #open: { readonly data: PageData; readonly timer: NodeJS.Timeout } | undefined;

  constructor(node: BaseNode) {
    this.#node = node;
  }

  use(): PageData {
    this.#open ??= { data: pageDataOf(this.#node), timer: setTimeout(() => this.close(), KEPT_MS).unref() };
    this.#open.timer.refresh();
    return this.#open.data;
  }

  close(): void {
    clearTimeout(this.#open?.timer);
    this.#open?.data.close();
    this.#open = undefined;
  }
}

export const PAGE_OPERATIONS = {
  operations: {
    /** `GET /v1/page`: its query string, and its answer as JSON. */
    page: operation({
      input: { query: s.text() },
      output: s.text(),
      rpc: { command: "page", field: "Json" },
      run: async ({ service }, { query }) =>
        JSON.stringify(await service(PolledPages).use().answerPage(new URLSearchParams(query))),
    }),
  },
} satisfies OperationTable;
