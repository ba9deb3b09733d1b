/**
 * `run` of `hearsay/app` in real processes, with real signals, against the built package in `dist`.
 * The servers are `node:http`, `node:http2`, Fastify and Socket.IO.
 */
import { once } from "node:events";
import { Agent, get } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect } from "node:net";
import { Duplex, PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { createNode } from "hearsay";
import { run } from "hearsay/app";
import { io } from "socket.io-client";
import { expect, test } from "vitest";
import { freePort, loopback } from "../../tests/loopback.ts";
import { sleep } from "../harness.ts";
import {
  checkHttp2,
  checkLateCall,
  checkOwnError,
  checkRaisedSignal,
  lateCalls,
  start,
  startWithOpenRequest,
} from "./run-program.ts";

test.each([
  ["node:http", "disconnect"],
  ["Fastify", "SIGINT"],
  ["Socket.IO", "SIGTERM"],
  ["Socket.IO, attached later", "shutdown"],
  ["Socket.IO, created later", "SIGTERM"],
] as const)(
  "%s at %s: the stop waits for an open request, but for no idle connection or stream",
  async (kind, cause) => {
    const app = await startWithOpenRequest({ kind, env: { pm_id: "0" } });
    expect(await Promise.all(["/livez", "/readyz", "/metrics", "/"].map(app.probe))).toEqual([200, 200, 200, 404]);
    connect(app.port, loopback).on("error", () => {});
    expect(await app.ask("/events")).toBe(200);
    for (const transport of kind.startsWith("Socket.IO") ? ["polling", "websocket"] : []) {
      const client = io(`http://${loopback}:${app.port}`, { transports: [transport], reconnection: false });
      await expect.poll(() => client.connected).toBe(true);
    }
    if (cause === "disconnect") app.child.disconnect();
    else if (cause === "shutdown") app.child.send(cause);
    else app.child.kill(cause);
    await expect.poll(() => app.ask("/")).toBe("ECONNREFUSED");
    expect(await Promise.all(["/livez", "/readyz"].map(app.probe))).toEqual([200, 503]);
    app.child.kill("SIGUSR2");
    expect([await app.held, await app.exitCode]).toEqual([200, 0]);
    await app.untilLeft();
    expect([app.peer.shared.get("held"), app.peer.shared.get("closed") ?? false]).toEqual([true, kind === "Fastify"]);
    expect(app.output()).toMatch(/^(\/.*\n)*cleanup: left\n$/);
  },
);

test.each(["node:http2", "Fastify with HTTP/2 on a second address"] as const)(
  "%s: clients get GOAWAY, and open requests finish",
  (kind) => checkHttp2({ kind }),
);

test("the exit waits until an HTTP/2 client on a slow link has its response", async () => {
  const app = await start({ kind: "node:http2" });
  await app.ready;
  const [socket, link] = [connect({ port: app.port, host: loopback, allowHalfOpen: true }), new PassThrough()];
  const createConnection = () => Duplex.from({ readable: link, writable: socket });
  const session = connectHttp2(`http://${loopback}:${app.port}`, { createConnection }).on("error", () => {});
  const held = text(session.request({ ":path": "/held" }));
  await expect.poll(app.output).toContain("/held");
  app.child.kill();
  await expect.poll(() => app.probe("/readyz")).toBe(503);
  app.child.kill("SIGUSR2");
  await expect.poll(app.output).toContain("cleanup");
  expect(await app.probe("/readyz")).toBe(503);
  socket.pipe(link);
  expect([await held, await app.exitCode]).toEqual(["done", 0]);
});

/** A job and a listener that take time, and hooks that use the node. */
const work = `
  const end = (name) => sleep(50).then(() => console.log(name));
  await node.ready();
  node.handle("echo", (value) => value);
  node.ring({}).onRelease(() => end("work"));
  server.addHook("preClose", () => end("preClose"));
  server.addHook("onClose", async () => console.log(await node.request("app", "echo", "onClose")));
  let runs = 0;
  await new Promise((began) => schedule(node, "job", { everyMs: 1000 }, async () => {
    if (runs++ > 0) return;
    began();
    await released.then(() => sleep(200)).then(() => end("work"));
  }));`;
const listen = "await server.listen({ port, host });";

test.each([
  ["by default", "", listen],
  ["with forceCloseConnections", "forceCloseConnections: true", listen],
  [
    "with its own server",
    "serverFactory: (handle) => createServer(handle)",
    "await server.ready(); server.server.listen(port, host);",
  ],
  ["beside the program's own close", "", `${listen} process.on("SIGTERM", () => server.close());`],
])("Fastify %s: preClose, open requests, jobs and onRelease, onClose, the leave", async (_, options, last) => {
  const app = await startWithOpenRequest({
    source: `const server = await fastify({ ${options} }); ${work} ${last}`,
    options: "timeoutMs: 30_000",
  });
  const request = (path: string) =>
    get({ host: loopback, port: app.port, path, agent: new Agent({ keepAlive: true }) });
  const [unread] = await once(request("/large"), "response");
  const [idle] = await once(request("/"), "response");
  const idleClosed = once(idle.resume().socket, "close");
  await app.ask("/events");
  app.child.kill();
  await expect.poll(app.output).toContain("preClose");
  await idleClosed;
  expect((await text(unread)).length).toBe(16_000_000);
  expect(app.output()).toMatch(/preClose\n$/);
  app.child.kill("SIGUSR2");
  expect([await app.held, await app.exitCode], app.output()).toEqual([200, 0]);
  expect(app.output()).toMatch(/^(\/.*\n)*preClose\nwork\nwork\nonClose\ncleanup: left\n$/);
});

test.each([
  ["preClose", "new Promise(() => {})", 1],
  ["onClose", "new Promise(() => {})", 1],
  ["onClose", "Promise.reject(new Error())", 1],
  ["onClose", "node.leave()", 0],
])("the node leaves if Fastify's %s returns %s", async (hook, result, code) => {
  const source = `const server = await fastify(); server.addHook("${hook}", () => ${result}); ${listen}`;
  const app = await start({ source, options: result.startsWith("new") ? "timeoutMs: 3000" : "timeoutMs: 30_000" });
  await app.ready;
  app.child.kill();
  expect(await app.exitCode, app.output()).toBe(code);
  await app.untilLeft();
});

test("beside a listener of once, the stop outlasts a raised signal", () => checkRaisedSignal());

test("beside another listener, only one repeat is ignored", async () => {
  const app = await startWithOpenRequest({ after: 'process.on("SIGTERM", () => console.log("signal"));' });
  for (const [i, ms] of [0, 1100].entries()) {
    await sleep(ms);
    app.child.kill();
    await expect.poll(app.output).toContain("signal\n".repeat(i + 1));
  }
  app.child.kill();
  expect(await app.exitCode).toBe(143);
});

test.each([
  ["listens later", "server.listen(port, host);"],
  ["never listens", ""],
])("with a server that %s, run resolves before the message ready", async (_, last) => {
  const app = await start({
    source: "const server = createServer(handle);",
    after: `process.send("resolved"); ${last}`,
  });
  const messages: unknown[] = [];
  app.child.on("message", (message) => messages.push(message));
  await expect.poll(() => messages).toEqual(["resolved", "ready"]);
  expect(await app.ask("/")).toBe(last ? 200 : "ECONNREFUSED");
});

test("an upgraded connection ends before the leave", async () => {
  const app = await start({ kind: "upgrades" });
  await app.ready;
  const socket = connect(app.port, loopback).on("error", () => {});
  socket.write("GET / HTTP/1.1\r\nHost: app\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
  await once(socket, "data");
  app.child.kill();
  await app.untilLeft();
  expect([await app.exitCode, app.peer.shared.get("closed")]).toEqual([0, "alive"]);
});

test("the connections that wait in the accept queue at the signal are served", async () => {
  const app = await start();
  await app.ready;
  app.child.kill("SIGSTOP");
  const sockets = Array.from({ length: 50 }, () => connect(app.port, loopback));
  await Promise.all(sockets.map((socket) => new Promise((sent) => socket.write("GET / HTTP/1.0\r\n\r\n", sent))));
  for (const signal of ["SIGTERM", "SIGCONT"] as const) app.child.kill(signal);
  for (const [answer] of await Promise.all(sockets.map((socket) => once(socket, "data"))))
    expect(String(answer)).toContain("200 OK");
});

test.each([1, 2, 3])("a connection that arrives in long turn %i after the signal is served", async (turns) => {
  const after = `
    const [{ get }, { setImmediate: nextTurn }] = [await import("node:http"), await import("node:timers/promises")];
    const signalled = once(process, "SIGTERM");
    console.log("waiting");
    await signalled;
    for (let turn = 0; turn < ${turns}; turn++) {
      await nextTurn();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
    }
    get({ host, port }, ({ statusCode }) => console.log("status", statusCode));`;
  const app = await start({ after });
  await expect.poll(app.output).toContain("waiting");
  app.child.kill();
  expect(await app.exitCode, app.output()).toBe(0);
  expect(app.output()).toContain("status 200");
});

test("a process with only long turns closes its port while open requests still have time", async () => {
  const after = `
    while (server.listening) {
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    }
    console.log("port closed");`;
  const app = await startWithOpenRequest({ after, options: "timeoutMs: 60_000" });
  app.child.kill();
  await expect.poll(app.output).toContain("port closed");
  app.child.kill("SIGUSR2");
  expect([await app.held, await app.exitCode], app.output()).toEqual([200, 0]);
});

test("during the delay the process serves; a quick repeat and a disconnect do not end it, but a second signal does", async () => {
  const app = await start({ options: "delayMs: 600_000" });
  await app.ready;
  for (const signal of ["SIGSTOP", "SIGINT", "SIGTERM", "SIGCONT"] as const) app.child.kill(signal);
  await expect.poll(() => app.probe("/readyz")).toBe(503);
  await sleep(1100);
  app.child.disconnect();
  const answer = await fetch(`http://${loopback}:${app.port}`);
  expect([await answer.text(), answer.headers.get("connection")]).toEqual(["done", "close"]);
  app.child.kill("SIGTERM");
  expect(await app.exitCode).toBe(143);
});

test.each([
  [{ pm_id: "0" }, 480],
  [{ pm_id: "0", kill_timeout: "2000" }, 600],
  [{}, 6000],
])("with %j a request that hangs is cut after %i ms, and the leave follows", async (env, ms) => {
  const app = await startWithOpenRequest({ options: "timeoutMs: undefined", env });
  app.child.kill("SIGINT");
  expect(await app.held).toBe("ECONNRESET");
  await app.exitCode;
  expect(app.output()).toContain(`1 open requests were aborted after ${ms} ms`);
  await app.untilLeft();
});

test.each([
  ['cleanup() { throw new Error("no database") }', "no database"],
  ["timeoutMs: 1000, cleanup: () => new Promise(() => {})", "timeoutMs .1000. was exceeded"],
])("%s: the process ends with 1", async (options, cause) => {
  const app = await start({ options });
  await app.ready;
  app.child.kill();
  expect(await app.exitCode).toBe(1);
  expect(app.output()).toMatch(new RegExp(`cleanup failed during shutdown.*${cause}`));
});

test("work learns of the stop at once, and ends before the leave", async () => {
  const options = `async work(signal) {
    await once(signal, "abort");
    console.log("aborted");
    await released;
    await node.shared.set("result", node.local().status);
    await sleep(60_000, undefined, { signal });
  }`;
  const app = await startWithOpenRequest({ options });
  app.child.kill();
  await expect.poll(app.output).toContain("aborted");
  app.child.kill("SIGUSR2");
  expect([await app.exitCode, app.output()]).toEqual([0, "/held\naborted\ncleanup: left\n"]);
  expect(app.peer.shared.get("result")).toBe("alive");
});

test("the leave waits for each function of work, also after another one was aborted", async () => {
  const options = `work: [
    (signal) => sleep(60_000, undefined, { signal }),
    (signal) => once(signal, "abort").then(() => sleep(1000)).then(() => node.counter("results").add()),
  ]`;
  const app = await start({ options: `servers: [], ${options}` });
  await app.ready;
  app.child.kill();
  expect([await app.exitCode, app.output()]).toEqual([0, "cleanup: left\n"]);
  expect(app.peer.counter("results").value()).toBe(1n);
});

test("work that ignores its signal is reported, and the leave follows", async () => {
  const app = await start({ options: "timeoutMs: 6000, work: () => new Promise(() => {})" });
  await app.ready;
  app.child.kill();
  expect(await app.exitCode).toBe(0);
  expect(app.output()).toContain("work was still running after 3750 ms");
  await app.untilLeft();
});

test.each([
  ["before the stop", "Promise.resolve()"],
  ["during the stop", 'process.kill(process.pid, "SIGTERM") && once(signal, "abort")'],
])("work that throws %s is printed, and the process leaves and ends with 1", async (_, wait) => {
  const app = await start({ options: `async work(signal) { await (${wait}); throw new Error("no " + "feed"); }` });
  expect(await app.exitCode).toBe(1);
  expect(app.output()).toMatch(/^Error: no feed\n +at .*cleanup: left\n$/s);
  await app.untilLeft();
});

test.each(Object.keys(lateCalls))("a late call in %s ends neither the leave nor the cleanup", (place) =>
  checkLateCall(place),
);

test.each(["throw error", "Promise.reject(error)"])("the program's own `%s` still ends a stop", (fault) =>
  checkOwnError(fault),
);

test.each([
  ["uncaughtException", "throw error"],
  ["unhandledRejection", "Promise.reject(error)"],
])("the program's one-time listener for %s handles its error in a stop", async (event, fault) => {
  const options = `cleanup: () => new Promise((resolve) => setTimeout(() => {
    setTimeout(resolve, 10);
    const error = new Error("no invoice");
    ${fault};
  }))`;
  const after = `process.once("${event}", ({ message }) => console.log(message)); process.kill(process.pid);`;
  const app = await start({ options, after });
  expect([await app.exitCode, app.output()]).toEqual([0, "no invoice\n"]);
});

test("a process that is paused past its deadline still leaves", async () => {
  const app = await startWithOpenRequest({ options: "timeoutMs: 6000" });
  app.child.kill();
  await expect.poll(() => app.probe("/readyz")).toBe(503);
  app.child.kill("SIGSTOP");
  await sleep(6000);
  app.child.kill("SIGCONT");
  expect(await app.exitCode, app.output()).toBe(0);
  await app.untilLeft();
});

test("before the node is ready, the probes answer, and a signal stops the process", async () => {
  const app = await start({ env: { HEARSAY_SEEDS: `${loopback}:${await freePort()}` } });
  await expect.poll(() => app.probe("/livez")).toBe(200);
  expect(await app.probe("/readyz")).toBe(503);
  app.child.kill();
  expect(await Promise.race([app.ready, app.exitCode]), app.output()).toBe(0);
});

test.each([
  { servers: {} },
  { servers: [() => {}] },
  { timeoutMs: "9s" },
  { delayMs: -1 },
  { cleanup: 1 },
  { work: 1 },
])("%j is refused", async (options) => {
  await using node = await createNode({ bind: `${loopback}:0` });
  await expect(run(node, options as never)).rejects.toMatchObject({ code: "BAD_OPTION" });
});

test("an isolated program is ready, unless the probe asks for connected=true", async () => {
  const app = await start();
  await expect.poll(() => app.probe("/readyz?connected=true")).toBe(200);
  await app.peer.close();
  await expect.poll(() => app.probe("/readyz?connected=true"), { timeout: 60_000 }).toBe(503);
  const paths = ["/readyz", "/readyz?connected=false", "/livez?connected=true", "/readyz?connected=yes"];
  expect(await Promise.all(paths.map(app.probe))).toEqual([200, 200, 200, 400]);
});
