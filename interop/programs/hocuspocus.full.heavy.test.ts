/** The Hocuspocus example with the installed tarball: three servers on Node.js 22, and Hocuspocus's own Yjs clients. */
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { loopback } from "../../tests/loopback.ts";
import { Projects, run, type Server, serve } from "../package/projects.ts";

/** The used part of `HocuspocusProvider`. */
interface Client {
  readonly document: { getText(): { insert(index: number, text: string): void; toString(): string } };
  readonly awareness: { getStates(): Map<number, { user?: string }> };
  readonly configuration: { name: string; websocketProvider: { webSocket: { readyState: number } | null } };
  readonly synced: boolean;
  readonly hasUnsyncedChanges: boolean;
  setAwarenessField(key: string, value: string): void;
  destroy(): void;
}

type Patch = readonly [file: string, from: string, to: string];
const saveEvery = (ms: number): Patch => ["server.js", "{ database })", `{ database, saveMs: ${ms} })`];
/** Only the hand-over saves, and a save takes long enough for clients to ask the new owner meanwhile. */
const slowSaves: Patch[] = [
  saveEvery(3_600_000),
  ["database.js", "update.run(", "(await new Promise((resolve) => setTimeout(resolve, 2000, update))).run("],
];
const noHandOver: Patch = ["extension.js", "ring.onRelease(", "void ("];

const PRINT_DOCUMENTS = `
  const Y = require("yjs");
  const sqlite = new (require("node:sqlite").DatabaseSync)(process.argv[1], { timeout: 5000 });
  for (const { name, state } of sqlite.prepare("SELECT * FROM documents WHERE state NOT NULL").all()) {
    const document = new Y.Doc();
    Y.applyUpdate(document, state);
    console.log(name, document.getText().toString());
  }`;

const example = join(root, "examples/hocuspocus");
const projects = new Projects();
let folder: string;
let node22: string;

beforeAll(async () => {
  const runtime = `node-${process.platform}-${process.arch}`;
  folder = await projects.with();
  cpSync(join(example, "package.json"), join(folder, "package.json"));
  await projects.install(folder, `${runtime}@22.20.0`, "@hocuspocus/provider@4.8.0", "ws@8");
  node22 = join(folder, "node_modules", runtime, "bin/node");
});

const names = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}-${i}`);
const textOf = (client: Client) => client.document.getText().toString();

/** Servers with one database behind a round-robin load balancer, and their clients. */
class Site {
  readonly servers: Server[] = [];
  /** The confirmed edits of each document. An edit is a unique word. */
  readonly confirmed = new Map<string, string[]>();
  readonly #database = join(mkdtempSync(join(folder, "data-")), "documents.sqlite");
  readonly #clients = new Set<Client>();
  #connections = 0;
  #edits = 0;
  #hasEnded = false;

  constructor() {
    onTestFinished(() => {
      this.#hasEnded = true;
      for (const client of this.#clients) this.disconnect(client);
    });
  }

  async start(...patches: Patch[]): Promise<void> {
    const copy = mkdtempSync(join(folder, "server-"));
    for (const file of ["server.js", "extension.js", "database.js"]) cpSync(join(example, file), join(copy, file));
    for (const [file, from, to] of patches) {
      const text = readFileSync(join(copy, file), "utf8");
      expect(text).toContain(from);
      writeFileSync(join(copy, file), text.replace(from, to));
    }
    this.servers.push(await serve(copy, ["server.js"], { HEARSAY_SEEDS: loopback, DATABASE: this.#database }, node22));
  }

  async stopOldest(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const server = this.servers.shift()!;
    server.process.kill(signal);
    const [code] = await once(server.process, "close");
    expect(server.output()).not.toContain("HEARSAY_");
    if (signal === "SIGTERM") expect(code, server.output()).toBe(0);
  }

  connect(name: string, token = ""): Client {
    const require = createRequire(join(folder, "package.json"));
    const nextUrl = () => this.servers[this.#connections++ % this.servers.length]!.url;
    class WebSocketPolyfill extends require("ws") {
      constructor() {
        super(nextUrl());
        // The provider removes its own listeners before it closes a socket.
        this.on("error", () => {});
      }
    }
    const { HocuspocusProvider } = require("@hocuspocus/provider");
    const client: Client = new HocuspocusProvider({ url: this.servers[0]!.url, name, token, WebSocketPolyfill });
    this.#clients.add(client);
    return client;
  }

  disconnect(client: Client): void {
    this.#clients.delete(client);
    client.destroy();
  }

  /** Waits for the confirmation. The provider's count of unsynced changes is exact only for edits on an open socket. */
  async edit(client: Client): Promise<void> {
    const { name, websocketProvider } = client.configuration;
    const isSettled = () =>
      client.synced && !client.hasUnsyncedChanges && websocketProvider.webSocket?.readyState === 1;
    const word = `<${this.#edits++}>`;
    while (!isSettled() && !this.#hasEnded) await sleep(10);
    client.document.getText().insert(0, word);
    while (!isSettled() && !this.#hasEnded) await sleep(10);
    this.confirmed.set(name, [...(this.confirmed.get(name) ?? []), word]);
  }

  /** A client edits and disconnects for good, so it cannot resend an edit that the servers have lost. */
  async visit(name: string): Promise<void> {
    const client = this.connect(name);
    await this.edit(client);
    this.disconnect(client);
    // The server unloads its replica, which would also restore lost edits.
    await sleep(1000);
  }

  /** Runs each editor before, during and after the change. */
  async editThrough(editors: (() => Promise<void>)[], change: () => Promise<void>): Promise<void> {
    await Promise.all(editors.map((edit) => edit()));
    let isChanging = true;
    const loops = editors.map(async (edit) => {
      while (isChanging && !this.#hasEnded) await edit().then(() => sleep(200));
    });
    await change().finally(() => (isChanging = false));
    await Promise.all(loops);
    await Promise.all(editors.map((edit) => edit()));
  }

  async converged(clients: Client[]): Promise<void> {
    for (const client of clients)
      await expect.poll(() => this.#missingIn(client.configuration.name, textOf(client))).toEqual([]);
    const documents = new Set(clients.map((client) => client.configuration.name));
    expect(new Set(clients.map(textOf)).size).toBe(documents.size);
  }

  /** The confirmed edits that the database lacks. */
  async unsaved(): Promise<string[]> {
    const output = await run(folder, node22, "--no-warnings", "-e", PRINT_DOCUMENTS, this.#database);
    const stored = new Map(output.split("\n").map((line) => line.split(" ") as [string, string]));
    return [...this.confirmed.keys()].flatMap((name) => this.#missingIn(name, stored.get(name) ?? ""));
  }

  #missingIn(name: string, text: string): string[] {
    return this.confirmed.get(name)!.filter((word) => !text.includes(word));
  }
}

/** The new servers always have the hand-over, so that only the deploy can lose edits, and not the final stop. */
async function lostInDeploy(...patchesOfOldServers: Patch[]): Promise<string[]> {
  const site = new Site();
  for (let i = 0; i < 3; i++) await site.start(...slowSaves, ...patchesOfOldServers);
  const staying = names("shared", 4).flatMap((name) => site.servers.map(() => site.connect(name)));
  const editors = [
    ...staying.map((client) => () => site.edit(client)),
    ...names("visited", 12).map((name) => () => site.visit(name)),
  ];
  await site.editThrough(editors, async () => {
    for (let i = 0; i < 3; i++) {
      await site.start(...slowSaves);
      await site.stopOldest("SIGTERM");
    }
  });
  await site.converged(staying);
  for (const client of staying) site.disconnect(client);
  await Promise.all([1, 2, 3].map(() => site.stopOldest("SIGTERM")));
  const lost = await site.unsaved();
  console.log(`${lost.length} of ${[...site.confirmed.values()].flat().length} confirmed edits are lost`);
  return lost;
}

test("the extension has under 150 lines", () => {
  expect(readFileSync(join(example, "extension.js"), "utf8").trimEnd().split("\n").length).toBeLessThan(150);
});

test("the stored documents have every confirmed edit after a rolling deploy", async () => {
  expect(await lostInDeploy()).toEqual([]);
});

test("the stored documents lack confirmed edits without the hand-over", async () => {
  expect(await lostInDeploy(noHandOver)).not.toEqual([]);
});

test("after kill -9 the connected clients converge, and their edits are saved", async () => {
  const site = new Site();
  // The server that crashes saves nothing.
  for (const saveMs of [3_600_000, 1000, 1000]) await site.start(saveEvery(saveMs));
  const clients = names("shared", 18).flatMap((name) => [site.connect(name), site.connect(name)]);
  const editors = clients.map((client) => () => site.edit(client));
  await site.editThrough(editors, () => site.stopOldest("SIGKILL"));
  await site.converged(clients);
  await expect.poll(() => site.unsaved(), { interval: 1000 }).toEqual([]);
});

test("another server gets the awareness of a read-only client, but not its edits", async () => {
  const site = new Site();
  const hook = 'onAuthenticate({ token, connectionConfig }) { connectionConfig.readOnly = token === "reader"; },';
  for (let i = 0; i < 3; i++) await site.start(["server.js", "extensions:", `${hook} extensions:`]);
  const [reader, writer] = [site.connect("page", "reader"), site.connect("page")];
  await site.edit(writer);
  await site.converged([reader, writer]);
  reader.document.getText().insert(0, "refused");
  reader.setAwarenessField("user", "Ann");
  await expect.poll(() => [...writer.awareness.getStates().values()]).toContainEqual({ user: "Ann" });
  // The third server loads the document from its owner.
  await site.converged([writer, site.connect("page")]);
  expect(textOf(writer)).not.toContain("refused");
});
