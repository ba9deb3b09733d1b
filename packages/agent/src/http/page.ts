/**
 * Serves the dashboard at `/`. Its files contain no data, so they need no token. They are looked up at the first request: an agent
 * whose page is never opened loads nothing for it.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Pages } from "./pages.ts";

let pages: Promise<Pages> | undefined;

/** Whether a path is that of a page or one of its files. No route of the API has such a path. */
export function isPagePath(path: string): boolean {
  return path === "/" || /^\/(assets\/)?[\w.-]+\.(html|js|css|svg)$/.test(path);
}

/** Returns whether the file exists and was sent. */
export async function answerPage(request: IncomingMessage, response: ServerResponse, path: string): Promise<boolean> {
  pages ??= import("./pages.ts").then((module) => new module.Pages("dashboard.html"));
  return (await pages).answer(request, response, path);
}
