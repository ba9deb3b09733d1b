/** `file-upload`, `-upload-all`, `-fetch`, `-read`, `-list` and `-remove`: files of the pool. Serf has no such commands. */
import { open } from "node:fs/promises";
import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Command, CommandContext } from "@hearsay/agent/rpc/command";
import { STATE_ERRORS, serfText, type Translations } from "@hearsay/agent/rpc/errors";
import type { HearsayNode } from "@hearsay/node";
import { fetchFor, latest } from "./agent-fetches.ts";
import { decodeFileRequest, type FileRequest, fileBody } from "./file-messages.ts";
import type { FilesConfig } from "./part.ts";
import { Upload } from "./upload.ts";

/** How long `file-fetch` waits before it answers with the progress: ms. */
const PROGRESS_MS = 500;
/** Largest part of a file in an answer: bytes. */
const PART_BYTES = 1024 * 1024;

type Run = (session: CommandContext, request: FileRequest) => Answer | Promise<Answer>;

const stateWords: Translations = { UNSUPPORTED: STATE_ERRORS.off };

export const FILE_COMMANDS: readonly (readonly [string, Command])[] = [
  ["file-upload", command((session, request) => upload(session, request, "zone"))],
  // Its error can also mean that the agent knows no other zones.
  ["file-upload-all", command((session, request) => upload(session, request, "all"), {})],
  ["file-fetch", command(fetch)],
  ["file-read", command(read)],
  ["file-remove", command(remove)],
  ["file-list", { hasBody: false, run: ({ host, gone }) => attempt(() => list(host.node, gone)) }],
];

function command(run: Run, words = stateWords): Command {
  return {
    hasBody: true,
    run(session, body) {
      const request = decodeFileRequest(body);
      return attempt(() => run(session, request), words);
    },
  };
}

async function attempt(run: () => Answer | Promise<Answer>, words = stateWords): Promise<Answer> {
  try {
    return await run();
  } catch (error) {
    return { error: serfText(error, words) };
  }
}

/** The unfinished upload of each client. */
const uploads = new WeakMap<CommandContext, Upload>();

/** Takes the parts of a file in order. After the last one the file is published. */
async function upload(
  session: CommandContext,
  { name, version, offset, data, done }: FileRequest,
  scope: "zone" | "all",
): Promise<Answer> {
  if (offset === 0) {
    await endUpload(session);
    const begun = await Upload.begin(session.host.node, (session.host.config as FilesConfig).filesDir);
    uploads.set(session, begun);
    session.gone.addEventListener("abort", () => void endUpload(session), { once: true });
    if (session.gone.aborted) await endUpload(session);
  }
  const open = uploads.get(session);
  if (open === undefined || open.bytes !== offset) return { error: "The parts of the file are not in order" };
  try {
    await open.append(data);
    if (!done) return {};
    const options = { name, scope, signal: session.gone, ...(version === "" ? {} : { version }) };
    const file = await session.host.node.publishFile(open.path, options);
    await endUpload(session);
    return { body: { Files: [fileBody(file)] } };
  } catch (error) {
    await endUpload(session);
    throw error;
  }
}

async function endUpload(session: CommandContext): Promise<void> {
  const open = uploads.get(session);
  uploads.delete(session);
  await open?.remove();
}

async function fetch({ host: { node } }: CommandContext, { name, version, pin }: FileRequest): Promise<Answer> {
  const file = await fetchFor(node, { name, version: version === "" ? undefined : version, pin }, PROGRESS_MS);
  return { body: { Files: file === undefined ? [] : [fileBody(file)] } };
}

async function read({ host: { node } }: CommandContext, { name, version, offset }: FileRequest): Promise<Answer> {
  const file = latest(await node.files(), name, version === "" ? undefined : version);
  if (file?.path === undefined) return { error: "This agent does not have the whole file" };
  const content = await open(file.path, "r");
  try {
    const part = Buffer.alloc(Math.max(0, Math.min(PART_BYTES, file.size - offset)));
    const { bytesRead } = await content.read(part, 0, part.length, offset);
    return { body: { Data: part.subarray(0, bytesRead) } };
  } finally {
    await content.close();
  }
}

async function list(node: HearsayNode, signal: AbortSignal): Promise<Answer> {
  return { body: { Files: (await node.files({ signal })).map(fileBody) } };
}

async function remove({ host: { node } }: CommandContext, { name, version, everywhere }: FileRequest): Promise<Answer> {
  await node.removeFile(name, { everywhere, ...(version === "" ? {} : { version }) });
  return {};
}
