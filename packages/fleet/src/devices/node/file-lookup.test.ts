/** Tests how a device learns which files are published, with peers that give fixed answers, in virtual time. */

import type { Endpoint } from "@hearsay/core";
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import { encodeManifest, type Manifest } from "../../files/protocol/manifest.ts";
import { type DeviceRequest, encodeFilesReply } from "../protocol/messages.ts";
import { FileLookup } from "./file-lookup.ts";

const manifest = (name: string, version: string, publishedAt: number): Manifest => ({
  name,
  version,
  publishedAt,
  size: 5,
  chunkBytes: 262_144,
  publisher: "a",
  root: new Uint8Array(32),
  publicKey: new Uint8Array(32),
  signature: new Uint8Array(64),
});

const at = (port: number): Endpoint => ({ address: "10.0.0.1", port });
const peer = (port: number) => ({ endpoint: at(port) });

/** Gateways have the ports 1 and 2, devices those from 11. */
function stand() {
  const time = new FakeTime();
  const closed = new AbortController();
  const asked: string[] = [];
  const contacts: (() => void)[] = [];
  const greetings = {
    hasContact: true,
    filesChecksum: 1,
    answeredBy: undefined as Endpoint | undefined,
    retries: 0,
    retry: () => void greetings.retries++,
    next: () => new Promise<void>((resolve) => contacts.push(resolve)),
  };
  /** The published files as each peer knows them, by port. No entry: the peer is silent. */
  const published = new Map<number, readonly Manifest[]>();
  const network = {
    isOpen: true,
    async request({ port }: Endpoint, request: DeviceRequest) {
      const { name, version } = request as Extract<DeviceRequest, { kind: "files" }>;
      asked.push(`${port} ${name} ${version}`.trim());
      const known = published.get(port);
      if (known === undefined) return undefined;
      const found = known.filter(
        (one) => (name === "" || one.name === name) && (version === "" || one.version === version),
      );
      const latest = found.toSorted((a, b) => b.publishedAt - a.publishedAt);
      const sent = name !== "" && version === "" ? latest.slice(0, 1) : latest;
      return encodeFilesReply({ files: 1, manifests: sent.map(encodeManifest) });
    },
  };
  const book = {
    gateways: () => [peer(1), peer(2)],
    awake: () => [peer(11), peer(12), peer(13)],
    isGateway: (address: string) => /:[12]$/.test(address),
  };
  const known = () => lookup.known().map(({ key }) => key.replace(/^[^\w]*\w*[^\w]+(?=\w)/, "").replace("\0", " "));
  const manifests = new Map<string, Manifest>();
  const learnt = (name?: string) => {
    const keys = new Set(lookup.known().map(({ key }) => key));
    return [...manifests].flatMap(([key, one]) => (keys.has(key) && (name ?? one.name) === one.name ? [one] : []));
  };
  const lookup = new FileLookup({ book, network, time, closed: closed.signal } as never, greetings as never, learnt);
  /** All manifests of the test, so that `learnt` finds them by their keys. */
  const make = (name: string, version: string, publishedAt: number) => {
    const one = manifest(name, version, publishedAt);
    const before = lookup.known().length;
    lookup.learn(one);
    const { key } = lookup.known().at(-1)!;
    manifests.set(key, one);
    if (lookup.known().length > before) (lookup as unknown as { forget?: unknown }).forget = undefined;
    return one;
  };
  return { asked, closed, contacts, greetings, known, lookup, make, manifests, network, published, time };
}

test("without contact nothing is asked, and a known version needs no question", async () => {
  const { asked, greetings, lookup, make, network } = stand();
  make("app", "1", 10);
  expect(await lookup.lookUp("app", "1")).toBe("known");
  greetings.hasContact = false;
  expect(await lookup.lookUp("app", undefined)).toBe("silent");
  greetings.hasContact = true;
  network.isOpen = false;
  expect(await lookup.lookUp("app", "2")).toBe("silent");
  expect([asked, greetings.retries]).toEqual([[], 0]);
});

test("peers are asked in turn, at most four, the one that has answered a greeting first", async () => {
  const { asked, greetings, lookup, make, published } = stand();
  expect(await lookup.lookUp("app", "1")).toBe("silent");
  expect([asked.splice(0), greetings.retries]).toEqual([["1 app 1", "2 app 1", "11 app 1", "12 app 1"], 1]);
  greetings.answeredBy = at(12);
  const app = make("app", "1", 10);
  published.set(12, []);
  published.set(1, [app]);
  expect(await lookup.lookUp("app", undefined)).toBe("known");
  // A device that knows of no file may be behind the gateways.
  expect(asked.splice(0)).toEqual(["12 app", "1 app"]);
  expect(await lookup.lookUp("app", undefined)).toBe("known");
  expect(asked).toEqual([]);
  greetings.filesChecksum = 2;
  await lookup.lookUp("app", undefined);
  expect(asked).toEqual(["12 app", "1 app"]);
});

test("a file that a gateway no longer lists is forgotten, but not one that is older than its list", async () => {
  const { known, lookup, make, published } = stand();
  const first = make("app", "1", 10);
  make("app", "2", 20);
  make("maps", "1", 30);
  published.set(1, [first]);
  expect(await lookup.lookUp("app", undefined)).toBe("known");
  expect(known()).toHaveLength(2);
  const late = make("app", "3", 40);
  published.set(1, [late]);
  await lookup.lookUp("", undefined);
  expect(lookup.known()).toHaveLength(3);
  published.set(1, []);
  expect(await lookup.lookUp("maps", undefined)).toBe("unknown");
  expect(lookup.known()).toHaveLength(2);
});

test("a file is unknown after three refusals of a gateway, a second apart", async () => {
  const { asked, lookup, published, time } = stand();
  published.set(1, []);
  let outcome = "";
  lookup.find("app", "1", undefined).catch((error) => (outcome = errorText(error)));
  for (const questions of [1, 2, 3]) {
    await turns();
    expect([asked.length, outcome === ""]).toEqual([questions, questions < 3]);
    time.advance(999);
    await turns();
    expect(asked).toHaveLength(questions);
    time.advance(1);
  }
  expect(outcome).toMatch(/^UNKNOWN_FILE \| .*app/);
});

test("without an answer the search goes on at the next contact, until it is aborted or the device closed", async () => {
  const { asked, closed, contacts, lookup } = stand();
  const abort = new AbortController();
  const outcomes: string[] = [];
  const note = (error: unknown) => void outcomes.push(errorText(error));
  lookup.find("app", "1", abort.signal).catch(note);
  lookup.find("app", "2", undefined).catch(note);
  await turns();
  expect([asked.length, contacts.length]).toEqual([8, 2]);
  for (const contact of contacts.splice(0)) contact();
  await turns();
  expect(asked).toHaveLength(16);
  abort.abort();
  await turns();
  closed.abort();
  for (const contact of contacts) contact();
  await turns();
  expect(outcomes).toEqual(["ABORTED | fetching was aborted", "CLOSED | the node is closed"]);
});

test("1,024 manifests are kept, the latest learnt", () => {
  const { lookup } = stand();
  for (let i = 0; i < 1025; i++) lookup.learn(manifest(`f${i}`, "1", i));
  lookup.learn(manifest("f1", "1", 1));
  lookup.learn(manifest("late", "1", 1));
  const keys = lookup.known().map(({ key }) => key);
  expect(keys).toHaveLength(1024);
  expect([keys[0], keys.at(-2)].map((key) => /f\d+/.exec(key!)![0])).toEqual(["f3", "f1"]);
});
