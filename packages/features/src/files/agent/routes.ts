/** Routes for the files of the pool: their list, and the content of those that this agent has. */

import { described, integer, text } from "@hearsay/agent/http/base/describe";
import { HttpProblem } from "@hearsay/agent/http/base/problem";
import { contentRoute, jsonRoute, type Route } from "@hearsay/agent/http/base/route";
import type { PoolFile } from "@hearsay/node";
import * as v from "valibot";
import { fetchFor, latest } from "./agent-fetches.ts";
import { servedFile } from "./served-files.ts";

const fileSchema = v.object({
  name: text("Name in the pool."),
  version: v.string(),
  size: integer("Bytes."),
  root: text("SHA-256 Merkle root of the content, in hex."),
  publishedAt: text("Time in ISO 8601."),
  publisher: text("The member that has published the file."),
  publicKey: text("The publisher's public key."),
  state: described("How much of the file this agent has.", v.picklist(["none", "fetching", "paused", "complete"])),
  bytes: integer("Bytes that this agent has."),
  peers: integer("Number of other members that are known to have or to fetch the file."),
  pinned: described("Whether the file is kept until it is removed.", v.boolean()),
});

function fileJson({ path: _, publishedAt, ...file }: PoolFile): v.InferInput<typeof fileSchema> {
  return { ...file, publishedAt: publishedAt.toISOString() };
}

export const FILE_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/files",
    summary: "The published files, and how much of each this agent has.",
    answer: v.object({ files: v.array(fileSchema) }),
    run: async ({ host: { node }, signal }) => ({ files: (await node.files({ signal })).map(fileJson) }),
  }),
  contentRoute({
    method: "GET",
    path: "/v1/files/{name}",
    summary: "The content of a file that this agent has. Ranges are supported.",
    query: v.object({
      version: described("Default: the version that was published last.", v.optional(v.string())),
    }),
    async content({ host: { node }, params: { name = "" }, query: { version }, signal }) {
      const file = latest(await node.files({ signal }), name, version);
      if (file === undefined) throw new HttpProblem(404, "UNKNOWN_FILE", `no file "${name}" is published`);
      const { path, size, root, state } = file;
      if (path !== undefined) {
        const served = servedFile(node, name, version);
        const modified = served.modified(file);
        if (await served.isSound(file, path)) return { path, size, name, tag: root, modified };
        fetchFor(node, { name, version: file.version, pin: false }, 0).catch(() => {});
        const problem = `this agent's copy of "${name}" is damaged, and is fetched again; try again later`;
        throw new HttpProblem(409, "INCOMPLETE_FILE", problem);
      }
      const remedy = state === "fetching" ? "try again later" : `run: hearsay fetch ${name}`;
      throw new HttpProblem(409, "INCOMPLETE_FILE", `this agent does not have all of "${name}"; ${remedy}`);
    },
  }),
];
