/** The operations of the pool's files. */
import { type Context, download, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import * as s from "@hearsay/agent/operations/shape";
import { stateErrors } from "@hearsay/features/state/operations";
import { fetchFor } from "./agent/agent-fetches.ts";
import { contentOf, partOf } from "./agent/served-files.ts";
import { receivePart, receiveWhole } from "./agent/upload.ts";
import type { FileApi, PoolFile } from "./node/file-api.ts";

/** Time limit of commands that wait for a disk: ms. Publishing copies the whole file. */
const limitMs = 600_000;
/** How long `file-fetch` waits before it answers with the progress: ms. */
const PROGRESS_MS = 500;

const file = s.struct({
  name: s.text("Name in the pool."),
  version: s.text(),
  size: s.whole("Bytes."),
  root: s.text("SHA-256 Merkle root of the content, in hex."),
  publishedAt: s.time("Time in ISO 8601."),
  publisher: s.text("The member that has published the file."),
  publicKey: s.text("The publisher's public key."),
  state: s.choice(["none", "fetching", "paused", "complete"], "How much of the file this agent has."),
  bytes: s.whole("Bytes that this agent has."),
  peers: s.whole("Number of other members that are known to have or to fetch the file."),
  pinned: s.flag("Whether the file is kept until it is removed."),
  path: { ...s.optional(s.text(), ""), only: "rpc" },
});
const files = s.struct({ files: s.list(file) });
const timeLast = ({ publishedAt, ...rest }: PoolFile): PoolFile => ({ ...rest, publishedAt });

const name = s.text();
const version = s.optional(s.text("Default: the version that was published last."), "");
const scope = s.scope(["zone", "all"], "Whose members can fetch the file: `zone`, the agent's pool, or `all` zones.");

export const FILE_OPERATIONS = {
  statuses: { NOT_PUBLISHER: 403, UNKNOWN_FILE: 404, FILE_EXISTS: 409, FILE_UNAVAILABLE: 503, FILE_STORAGE: 507 },
  rpcErrors: stateErrors,
  operations: {
    list: operation({
      output: files,
      rpc: { command: "file-list" },
      http: { route: "GET /v1/files", summary: "The published files, and how much of each this agent has." },
      run: async ({ node, signal }: Context<FileApi>) => ({ files: (await node.files({ signal })).map(timeLast) }),
    }),
    download: download({
      input: { name, version },
      http: {
        route: "GET /v1/files/{name}",
        summary: "The content of a file that this agent has. Ranges are supported.",
      },
      content: ({ node, signal }: Context<FileApi>, { name, version }) => contentOf(node, name, version, signal),
    }),
    upload: operation({
      input: {
        name,
        version: s.optional(s.text("Default: the first 12 digits of `root`.")),
        scope,
        content: s.octets(),
      },
      output: file,
      http: {
        route: "PUT /v1/files/{name}",
        summary: "Publishes the body as a file. Responds once other members can fetch the file.",
      },
      run: (context: Context<FileApi>, whole) => receiveWhole(context, whole),
    }),
    /** Up to 1 MiB of a file that the agent has. */
    read: operation({
      input: { name, version, offset: s.whole() },
      output: s.bytes(),
      rpc: { command: "file-read", field: "Data", limitMs },
      run: ({ node }: Context<FileApi>, { name, version, offset }) => partOf(node, name, version, offset),
    }),
    /** Takes the parts of a file in order. After the last one the file is published. */
    uploadPart: operation({
      input: { name, version, offset: s.whole(), data: s.optional(s.bytes()), done: s.optional(s.flag()), scope },
      output: files,
      rpc: { command: "file-upload", limitMs, hasOutput: ({ done }) => done === true },
      run: async (context: Context<FileApi>, part) => ({
        files: await receivePart(context, part),
      }),
    }),
    /** Begins or continues a download. Answers when the agent has the file, or after half a second with the progress. */
    fetch: operation({
      input: { name, version, pin: s.flag() },
      output: files,
      rpc: { command: "file-fetch", limitMs },
      async run({ node }: Context<FileApi>, { name, version, pin }) {
        const fetched = await fetchFor(node, { name, version, pin }, PROGRESS_MS);
        return { files: fetched === undefined ? [] : [fetched] };
      },
    }),
    remove: operation({
      input: { name, version, everywhere: s.flag() },
      rpc: { command: "file-remove", limitMs },
      run: ({ node }: Context<FileApi>, { name, everywhere, ...which }) =>
        node.removeFile(name, { everywhere, ...which }),
    }),
  },
} satisfies OperationTable;
