/** `run` of `hearsay/app` in real processes, with real signals, against the built package in `dist`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import { connect } from "node:net";
import { createNode } from "hearsay";
import { run } from "hearsay/app";
import { io } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { mayEnd, watch } from "../children.ts";
import { sleep } from "../harness.ts";

/** Each defines `server`, which serves `handle`. */
const kinds = {
  "node:http": "const server = createServer(handle).listen(port, host);",
  upgrades: `
    const server = createServer(handle).listen(port, host).on("upgrade", (_, socket) => {
      socket.on("close", () => node.shared.set("closed", node.local().status)).write("HTTP/1.1 101");
    });`,
  Fastify: `
    const server = (await import("fastify")).default().get("/*", (request, reply) => void handle(request.raw, reply.hijack().raw));
    await server.addHook("onClose", () => node.shared.set("closed", true)).listen({ port, host });`,
  "Socket.IO": `
    const adapter = (await import("hearsay/socket.io")).createAdapter(node);
    const server = new (await import("socket.io")).Server(createServer(handle).listen(port, host), { adapter });`,
};

interface Setup {
  readonly kind?: keyof typeof kinds;
  /** Source text of further options of `run`. */
  readonly options?: string;
  readonly env?: Record<string, string>;
}

/** Starts a program beside a peer. Its answer to `/held` waits for SIGUSR2. */
async function start({ kind = "node:http", options = "", env = {} }: Setup = {}) {
  const peer = await createNode({ name: "peer", bind: `${loopback}:0` });
  const [port, probes] = [await freePort(), await freePort()];
  const program = `
    import { once } from "node:events";
    import { createServer } from "node:http";
    import { createNode } from "hearsay";
    import { optionsFromEnv, run } from "hearsay/app";
    const [host, port] = ["${loopback}", ${port}];
    const node = await createNode({ ...optionsFromEnv(), name: "app", bind: host + ":0" });
    const released = once(process, "SIGUSR2");
    async function handle({ url }, response) {
      console.log(url);
      if (url === "/events") return response.writeHead(200, { "Content-Type": "text/event-stream" }).write(":\\n\\n");
      if (url === "/held") await released.then(() => node.ready()).then(() => node.shared.set("held", true));
      response.end("done");
    }
    ${kinds[kind]}
    const cleanup = () => console.log("cleanup:", node.local().status);
    await run(node, { servers: [server], probes: host + ":${probes}", timeoutMs: 3_600_000, cleanup, ${options} });`;
  const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
    cwd: root,
    env: { HEARSAY_SEEDS: `${loopback}:${peer.port}`, ...env },
    stdio: ["ignore", "pipe", "pipe", "ipc"],
  });
  mayEnd(watch(child));
  onTestFinished(() => peer.close().then(() => void child.kill("SIGKILL")));
  let output = "";
  const streams = [child.stdout!, child.stderr!].map((stream) => stream.on("data", (text) => (output += text)));
  const ended = Promise.all([once(child, "exit"), ...streams.map((stream) => once(stream, "end"))]);
  const ask = (path: string, at = port) =>
    new Promise((resolve) => {
      const sent = get({ host: loopback, port: at, path, agent: false }, (answer) =>
        resolve(answer.resume().statusCode),
      );
      sent.on("error", (error: NodeJS.ErrnoException) => resolve(error.code));
    });
  return {
    child,
    peer,
    port,
    ask,
    probe: (path: string) => ask(path, probes),
    ready: once(child, "message").then(([message]) => message),
    exitCode: ended.then(([[code]]) => code),
    output: () => output,
    untilLeft: () => expect.poll(() => peer.member("app")?.status).toBe("left"),
  };
}

async function startWithOpenRequest(setup?: Setup) {
  const app = await start(setup);
  expect(await app.ready).toBe("ready");
  const held = app.ask("/held");
  await expect.poll(app.output).toContain("/held");
  return { ...app, held };
}

test.each([
  ["node:http", "disconnect"],
  ["Fastify", "SIGINT"],
  ["Socket.IO", "SIGTERM"],
] as const)(
  "%s at %s: the stop waits for an open request, but for no idle connection or stream",
  async (kind, cause) => {
    const app = await startWithOpenRequest({ kind });
    expect(await Promise.all(["/livez", "/readyz", "/metrics", "/"].map(app.probe))).toEqual([200, 200, 200, 404]);
    connect(app.port, loopback).on("error", () => {});
    expect(await app.ask("/events")).toBe(200);
    for (const transport of kind === "Socket.IO" ? ["polling", "websocket"] : []) {
      const client = io(`http://${loopback}:${app.port}`, { transports: [transport], reconnection: false });
      await expect.poll(() => client.connected).toBe(true);
    }
    if (cause === "disconnect") app.child.disconnect();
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
  expect(app.output()).toContain(`1 open requests are cut after ${ms} ms`);
  await app.untilLeft();
});

test.each([
  ['cleanup() { throw new Error("no database") }', "no database"],
  ["timeoutMs: 1000, cleanup: () => new Promise(() => {})", "timeoutMs .1000. is over"],
])("%s: the process ends with 1", async (options, cause) => {
  const app = await start({ options });
  await app.ready;
  app.child.kill();
  expect(await app.exitCode).toBe(1);
  expect(app.output()).toMatch(new RegExp(`cleanup has failed.*${cause}`));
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

test.each([{ servers: {} }, { servers: [() => {}] }, { timeoutMs: "9s" }, { delayMs: -1 }, { cleanup: 1 }])(
  "%j is refused",
  async (options) => {
    await using node = await createNode({ bind: `${loopback}:0` });
    await expect(run(node, options as never)).rejects.toMatchObject({ code: "BAD_OPTION" });
  },
);
