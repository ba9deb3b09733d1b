/**
 * Serves the dashboard at `/`. Its files contain no data, so they need no token. They are looked up at the first request: a process
 * whose page is never opened loads nothing for it.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { systemCode } from "@hearsay/node/api/errors";
import { HttpProblem } from "./base/problem.ts";
import { Pages } from "./pages.ts";

/** Whether a path names a page or one of its files. No route of the API has such a path. */
export function isPagePath(path: string): boolean {
  return path === "/" || /^\/(assets\/)?[\w.-]+\.(html|js|css|svg)$/.test(path);
}

export class DashboardFiles {
  readonly #editStart: ((html: string) => string) | undefined;
  #pages: Pages | undefined;

  /** @param editStart changes the text of the page at `/` */
  constructor(editStart?: (html: string) => string) {
    this.#editStart = editStart;
  }

  /**
   * Returns whether the file exists and was sent.
   * @throws HttpProblem
   */
  async answer(request: IncomingMessage, response: ServerResponse, path: string): Promise<boolean> {
    try {
      this.#pages ??= new Pages("dashboard.html", undefined, this.#editStart);
      return await this.#pages.answer(request, response, path);
    } catch (error) {
      if (error instanceof HttpProblem) throw error;
      const problem = `the dashboard's files cannot be read (${systemCode(error) ?? "not found"})`;
      const remedy = "restart the process if the hearsay package has changed, and exclude that package from bundling";
      throw new HttpProblem(500, "NO_PAGES", `${problem}; ${remedy}`);
    }
  }
}
