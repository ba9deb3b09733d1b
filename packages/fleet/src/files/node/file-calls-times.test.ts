/** Tests when a node loads the code for files, retries after failures, and announces that it sends files, in virtual time. */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { filePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { turns, until } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { FileCalls } from "./file-calls.ts";
import { fileSettings } from "./file-options.ts";
import { FileService } from "./file-service.ts";

const home = mkdtempSync(join(tmpdir(), "hearsay-file-calls-times-"));
afterAll(() => rmSync(home, { recursive: true, force: true }));
afterEach(() => vi.restoreAllMocks());

/** Adds a file of an earlier run to the folder of a node. */
const addFile = (folder: string) => writeFileSync(join(folder, "1.json"), "{}");

function stand(options: object = {}, shared: readonly string[] = []) {
  const folder = mkdtempSync(join(home, "node-"));
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  /** `SECONDS WHAT` */
  const notes: string[] = [];
  const note = (text: string) => void notes.push(`${(time.now() - 1000) / 1000} ${text}`);
  const state = { error: undefined as Error | undefined, isBridge: false };
  const replaced: Uint8Array[] = [];
  const service = {
    resume: () => note("resumes"),
    close: async () => note("closes"),
    list: () => ["file"],
    fetch: () => "fetched",
    publish: () => "published",
    publications: { onReplaced: ({ value }: { value: Uint8Array }) => void replaced.push(value), setPublishers() {} },
    forZones: "for zones",
    forMembers: "for members",
    answer: (from: string, _: unknown, files: string) => note(`${from} asks ${files}`),
  };
  vi.spyOn(FileService, "open").mockImplementation(async () => {
    note("opens");
    if (state.error) throw state.error;
    return service as never;
  });
  const pool = (name: string) => ({
    machine: {
      name,
      run: (_now: number, command: () => void) => command(),
      scope: { get: () => ({ serve: () => note(`serves ${name}`) }), answer() {} },
    },
    run: <T>(command: (now: number) => T) => command(time.now()),
  });
  const bridges = pool("bridges");
  const calls = new FileCalls({
    machine: pool("members").machine as never,
    commands: { closed: false, requireOpen: () => {}, requireCanSend: () => {}, run: (command) => command(time.now()) },
    platform: { disk: realDisk, randomBytes, scheduler: { time }, newRng: () => ({ uint32: () => 1 }) } as never,
    settings: fileSettings({ folder, ...options }),
    state: { listen() {} } as never,
    wide: { listen() {}, reservedEntries: () => shared.map((key) => ({ key })) } as never,
    signer: undefined,
    logger,
    onProgress: () => {},
    bridges: () => (state.isBridge ? (bridges as never) : undefined),
  });
  const run = async (seconds: number) => {
    for (let passed = 0; passed < seconds; passed++) {
      await turns();
      time.advance(1000);
    }
    await turns();
  };
  return { bridges, calls, folder, lines, notes, replaced, run, service, state, time };
}

test("files of an earlier run are served again, with attempts after 1, 2, 4 … 60 s", async () => {
  const { calls, folder, notes } = stand();
  await calls.start();
  writeFileSync(join(folder, "publisher.json"), "{}");
  await calls.start();
  expect(notes).toEqual([]);
  // Loads the code, which takes real time.
  await calls.listFiles();
  const failing = stand();
  addFile(failing.folder);
  failing.state.error = new Error("in use");
  const started = failing.calls.start();
  await until(() => failing.lines.length === 1);
  await failing.run(200);
  failing.state.error = undefined;
  await failing.run(60);
  await started;
  const opened = [0, 1, 3, 7, 15, 31, 63, 123, 183, 243].map((seconds) => `${seconds} opens`);
  expect(failing.notes).toEqual([...opened, "243 serves members", "243 resumes"]);
  expect(failing.lines.map(({ level, message }) => `${level}: ${message.replace(failing.folder, "FOLDER")}`)).toEqual([
    "error: cannot serve the files from the previous run: in use; retrying",
    "info: files in FOLDER are served now",
  ]);
});

test("a closed node does not retry, and keeps no timer", async () => {
  const { calls, folder, lines, notes, run, state, time } = stand();
  addFile(folder);
  state.error = new Error("in use");
  const started = calls.start();
  await until(() => time.timers.length === 1);
  await calls.stop();
  expect(time.timers).toEqual([]);
  await started;
  await run(10);
  expect([notes, lines.length]).toEqual([["0 opens"], 1]);
});

test("a call after a failure tries again, and the next ones use the same service", async () => {
  const { calls, notes, run, state } = stand();
  state.error = new Error("full");
  expect(await calls.listFiles().catch(errorText)).toBe("Error: full");
  state.error = undefined;
  expect([await calls.listFiles(), await calls.fetchFile("app", undefined, false, undefined)]).toEqual([
    ["file"],
    "fetched",
  ]);
  await run(1);
  await calls.stop();
  expect(notes).toEqual(["0 opens", "0 opens", "0 serves members", "0 resumes", "1 closes"]);
});

test("a node without uploads fetches files, but neither publishes nor offers any", async () => {
  const { calls, notes } = stand({ maxUploads: 0 });
  expect([
    await calls.publishFile("path", "app", "1", false, undefined).catch(errorText),
    await calls.fetchFile("app", undefined, false, undefined),
  ]).toEqual([
    "BAD_OPTION files.maxUploads | files.maxUploads must be at least 1 to publish a file, received 0",
    "fetched",
  ]);
  expect(notes).toEqual(["0 opens", "0 resumes"]);
});

test("a bridge offers the files of all zones as soon as one is published", async () => {
  const member = stand({}, [`${filePrefix}app`]);
  member.calls.reviewBridge();
  const idle = stand({}, ["other"]);
  idle.state.isBridge = true;
  idle.calls.reviewBridge();
  const { bridges, calls, lines, notes, state } = stand({}, ["other", `${filePrefix}app`]);
  state.isBridge = true;
  state.error = new Error("full");
  calls.reviewBridge();
  await until(() => lines.length === 1);
  expect(lines[0]).toMatchObject({ level: "warn", message: "cannot serve cross-zone files: Error: full" });
  state.error = undefined;
  // Nothing is loaded for a request before the service runs.
  calls.onEvent({ type: "file-request", id: 1, from: "b", body: new Uint8Array() });
  calls.reviewBridge();
  await until(() => notes.includes("0 resumes"));
  calls.onEvent({ type: "file-request", id: 2, from: "b", body: new Uint8Array() });
  calls.onEvent({ type: "file-request", id: 3, from: "c.us", body: new Uint8Array() }, bridges as never);
  expect(notes).toEqual([
    "0 opens",
    "0 opens",
    "0 serves members",
    "0 serves bridges",
    "0 resumes",
    "0 b asks for members",
    "0 c.us asks for zones",
  ]);
  expect([member.notes, idle.notes]).toEqual([[], []]);
});

test("with files.publishers, a publication that others replace is kept as it was", async () => {
  const value = Uint8Array.of(1, 2);
  const open = stand();
  open.calls.onSharedChange(`${filePrefix}app`, value, false);
  const { calls, notes, replaced } = stand({ publishers: ["x".repeat(43)] });
  calls.onSharedChange("other", value, false);
  calls.onSharedChange(`${filePrefix}app`, undefined, false);
  await turns();
  expect([open.notes, notes]).toEqual([[], []]);
  calls.onSharedChange(`${filePrefix}app`, value, false);
  // The caller uses its buffer again.
  value.fill(0);
  await until(() => replaced.length > 0);
  expect(replaced).toEqual([Uint8Array.of(1, 2)]);
});
