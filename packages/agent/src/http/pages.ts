/**
 * Serves the built pages for browsers: the files of one folder, which are listed when the server starts. A request can reach no
 * other file, whatever its path is.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { isNotModified } from "./base/conditions.ts";

const types: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** The pages load only their own files, send requests only to their own server, and no other site may show them in a frame. */
const policy = [
  "default-src 'none'",
  ...["script-src", "style-src", "img-src", "connect-src", "worker-src"].map((kind) => `${kind} 'self'`),
  "frame-ancestors 'none'",
  "base-uri 'none'",
  "form-action 'none'",
].join("; ");

/** The folder of the pages: seen from a chunk of the package, from a chunk of its CommonJS build, or from the sources of this repository. */
function pagesFolder(): string {
  const folders = ["../web/", "../../web/", "../../../../dist/web/"].map((path) =>
    fileURLToPath(new URL(path, import.meta.url)),
  );
  const found = folders.find((folder) => existsSync(join(folder, "lab.html")));
  if (found === undefined) throw new Error("the web UI files are missing: this installation is incomplete");
  return found;
}

export class Pages {
  readonly #folder: string;
  /** Path in an address, such as `assets/lab.js`, of each file. */
  readonly #files: ReadonlySet<string>;
  readonly #start: string;
  readonly #editStart: (html: string) => string;

  /**
   * @param start the page at `/`
   * @param editStart changes the text of that page
   */
  constructor(start: string, folder = pagesFolder(), editStart = (html: string) => html) {
    this.#editStart = editStart;
    this.#folder = folder;
    this.#start = start;
    const entries = readdirSync(folder, { recursive: true, encoding: "utf8" });
    this.#files = new Set(
      entries.map((entry) => entry.replaceAll(sep, "/")).filter((entry) => extname(entry) in types),
    );
  }

  /**
   * Answers a request, if it is for one of the pages' files. Returns whether it is.
   * @throws HttpProblem 412
   */
  async answer(
    request: IncomingMessage,
    response: ServerResponse,
    path = (request.url ?? "/").split("?")[0]!,
  ): Promise<boolean> {
    const file = path === "/" ? this.#start : path.slice(1);
    if (!this.#files.has(file)) return false;
    if (request.method !== "GET" && request.method !== "HEAD") {
      response.writeHead(405, { Allow: "GET, HEAD" }).end();
      return true;
    }
    const content = await readFile(join(this.#folder, file));
    const body = file === this.#start ? Buffer.from(this.#editStart(content.toString())) : content;
    const etag = `"${createHash("sha256").update(body).digest("base64url")}"`;
    // The names of all other files change with their content.
    const caching = {
      ETag: etag,
      "Cache-Control": file.startsWith("assets/") ? "max-age=31536000, immutable" : "no-cache",
    };
    if (isNotModified(request, { etag })) {
      response.writeHead(304, caching).end();
      return true;
    }
    response.writeHead(200, {
      ...caching,
      "Content-Type": types[extname(file)],
      "Content-Length": body.length,
      "Content-Security-Policy": policy,
      "X-Content-Type-Options": "nosniff",
      "Referrer-Policy": "no-referrer",
    });
    response.end(request.method === "HEAD" ? undefined : body);
    return true;
  }
}
