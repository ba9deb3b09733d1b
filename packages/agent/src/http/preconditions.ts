/**
 * Preconditions (RFC 9110, section 13) of requests that change something. The API's resources have no entity tags and no dates, so
 * only `*` can match: it asks whether the resource exists at this agent.
 */
import type { IncomingMessage } from "node:http";
import { isNotModified } from "./conditions.ts";
import { HttpProblem, problemOf } from "./problem.ts";
import type { Route, RouteRequest } from "./route.ts";
import { ROUTES } from "./routes/index.ts";

/** @throws HttpProblem 412 */
export async function checkChange(request: IncomingMessage, { path }: Route, call: RouteRequest<never, never>) {
  const { "if-match": match, "if-none-match": noneMatch } = request.headers;
  if (match === undefined && noneMatch === undefined) return;
  const reading = ROUTES.find((route) => route.method === "GET" && route.path === path);
  if (reading !== undefined && (await isFound(reading, call))) isNotModified(request, {});
  else if (match !== undefined) {
    throw new HttpProblem(412, "PRECONDITION_FAILED", "If-Match needs a resource that exists, and nothing is here");
  }
}

async function isFound({ path, run }: Route, call: RouteRequest<never, never>): Promise<boolean> {
  try {
    // A path without a name in it always exists.
    if (path.includes("{")) await run?.(call);
    return true;
  } catch (error) {
    if (problemOf(error)?.status === 404) return false;
    throw error;
  }
}
