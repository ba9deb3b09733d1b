/**
 * Serves the dashboard at `/`. Its files contain no data, so they need no token. They are looked up at the first request: an agent
 * whose page is never opened loads nothing for it.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { systemCode } from "@hearsay/node/api/errors";
import { HttpProblem } from "./base/problem.ts";
import { Pages } from "./pages.ts";

let pages: Pages | undefined;

/** Whether a path is that of a page or one of its files. No route of the API has such a path. */
export function isPagePath(path: string): boolean {
  return path === "/" || /^\/(assets\/)?[\w.-]+\.(html|js|css|svg)$/.test(path);
}

/**
 * Returns whether the file exists and was sent.
 * @throws HttpProblem
 */
export async function answerPage(request: IncomingMessage, response: ServerResponse, path: string): Promise<boolean> {
  try {
    pages ??= new Pages("dashboard.html");
    return await pages.answer(request, response, path);
  } catch (error) {
    if (error instanceof HttpProblem) throw error;
    const problem = `the dashboard's files cannot be read (${systemCode(error) ?? "not found"})`;
    throw new HttpProblem(500, "NO_PAGES", `${problem}; restart the agent if its package has changed`);
  }
}
