import { once } from "node:events";
import http from "node:http";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import * as pages from "@hearsay/agent/http/pages";
import { afterEach, expect, test, vi } from "vitest";
import { LabServer } from "./lab-server.ts";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test("the lab is served on loopback until it is disposed of; its errors do not end it", async () => {
  const answers = [async () => false, async () => Promise.reject(new Error("EIO"))];
  class Answers {
    answer = () => answers.shift()!();
  }
  vi.spyOn(pages, "Pages").mockImplementation(Answers as never);
  const create = vi.spyOn(http, "createServer");
  syncBuiltinESMExports();
  const lab = await LabServer.open(0);
  const server: http.Server = create.mock.results[0]!.value;
  const { hostname, port } = new URL(lab.url);
  expect(hostname).toBe("127.0.0.1");
  expect((await fetch(lab.url)).status).toBe(404);
  // After its answer, the connection stays open.
  const client = connect(Number(port), hostname);
  client.write("GET / HTTP/1.1\r\nhost: lab\r\n\r\n");
  const [answer] = await once(client, "data");
  expect(String(answer)).toMatch(/^HTTP\/1\.1 500 /);
  const closed = once(client, "close");
  expect(server.listening).toBe(true);
  lab[Symbol.dispose]();
  await closed;
  expect(server.listening).toBe(false);
});
