/**
 * Preconditions (RFC 9110, section 13) of requests that change something. The API's resources have no entity tags and no dates, so
 * only `*` can match: it asks whether the resource exists at this agent.
 */
import type { IncomingMessage } from "node:http";
import { isNotModified } from "./base/conditions.ts";
import { HttpProblem, problemOf } from "./base/problem.ts";
import type { Route, RouteRequest } from "./base/route.ts";

/** Returns undefined for a request without preconditions. Rejects with HttpProblem 412, or 404 for the deletion of a missing resource. */
export function checkChange(
  request: IncomingMessage,
  { method, path }: Route,
  call: RouteRequest<never, never>,
  routes: readonly Route[],
): Promise<void> | undefined {
  const { "if-match": match, "if-none-match": noneMatch } = request.headers;
  if (match === undefined && noneMatch === undefined) return undefined;
  const reading = routes.find((route) => route.method === "GET" && route.path === path);
  return absenceOf(reading, call).then((absence) => {
    if (reading !== undefined && absence === undefined) isNotModified(request, {});
    else if (match !== undefined) {
      // The error that the request would get without its preconditions takes precedence (section 13.2.1).
      if (absence !== undefined && method === "DELETE") throw absence;
      throw new HttpProblem(
        412,
        "PRECONDITION_FAILED",
        "the If-Match precondition failed: the resource does not exist",
      );
    }
  });
}

/** The error 404 of a route that reads the resource. Undefined if the resource exists. */
async function absenceOf(
  reading: Route | undefined,
  call: RouteRequest<never, never>,
): Promise<HttpProblem | undefined> {
  try {
    // A path without a name in it always exists.
    if (reading?.path.includes("{")) await (reading.run ?? reading.content)?.(call);
    return undefined;
  } catch (error) {
    const problem = problemOf(error);
    if (problem?.status === 404) return problem;
    // The resource exists, but this agent does not have all of its content.
    if (problem?.status === 409) return undefined;
    throw error;
  }
}
