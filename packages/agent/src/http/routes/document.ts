/** The route of the OpenAPI document, which describes all routes, this one included. */
import * as v from "valibot";
import { jsonRoute, type Route } from "../base/route.ts";

/** @param routes returns all routes */
export function documentRoute(routes: () => readonly Route[]): Route {
  let document: Promise<Record<string, unknown>> | undefined;
  return jsonRoute({
    method: "GET",
    path: "/openapi.json",
    summary: "The description of these routes in OpenAPI 3.1.",
    isPublic: true,
    answer: v.record(v.string(), v.unknown()),
    run: () => (document ??= import("../openapi.ts").then(({ openApi }) => openApi(routes()))),
  });
}
