/** A program under `run` of `hearsay/app`, and the checks of its stop that all runtimes share. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { get } from "node:http";
import { connect } from "node:http2";
import { homedir } from "node:os";
import { text } from "node:stream/consumers";
import { createNode } from "hearsay";
import { expect, onTestFinished } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { mayEnd, watch } from "../children.ts";

/** Each defines `server`, which serves `handle`. The function `later` runs after `run`. */
const kinds = {
  "node:http": "const server = createServer(handle).listen(port, host);",
  upgrades: `
    const server = createServer(handle).listen(port, host).on("upgrade", (_, socket) => {
      socket.on("close", () => node.shared.set("closed", node.local().status)).write("HTTP/1.1 101");
    });`,
  Fastify: `
    const server = await fastify();
    await server.addHook("onClose", () => node.shared.set("closed", true)).listen({ port, host });`,
  "Socket.IO": `
    const adapter = (await import("hearsay/socket.io")).createAdapter(node);
    const server = new (await import("socket.io")).Server(createServer(handle).listen(port, host), { adapter });`,
  "Socket.IO, attached later": `
    const adapter = (await import("hearsay/socket.io")).createAdapter(node);
    const server = new (await import("socket.io")).Server({ adapter });
    later = () => server.attach(createServer(handle).listen(port, host));`,
  "Socket.IO, created later": `
    const [{ Server }, { createAdapter }] = [await import("socket.io"), await import("hearsay/socket.io")];
    const server = createServer(handle).listen(port, host);
    later = () => new Server(server, { adapter: createAdapter(node) });`,
  "node:http2": 'const server = (await import("node:http2")).createServer(handle).listen(port, host);',
  "Fastify with HTTP/2 on a second address": `
    const server = await fastify({ http2: true });
    await server.ready();
    // The first server listens on another port, so the test needs only one address.
    const listen = server.server.listen.bind(server.server);
    Object.assign(server.server, { listen: () => listen(0, host), address: () => ({ address: "::1", port }) });
    const dns = (await import("node:dns")).default, { lookup } = dns;
    dns.lookup = (name, ...rest) => lookup(name === "localhost" ? host : name, ...rest);
    later = () => server.listen({ port });`,
};

interface Setup {
  readonly kind?: keyof typeof kinds;
  /** Source text in place of a kind. */
  readonly source?: string;
  /** Source text that follows `run`. */
  readonly after?: string;
  /** A command that evaluates its next argument. Default: Node.js. */
  readonly runtime?: readonly string[];
  /** Source text of further options of `run`. */
  readonly options?: string;
  readonly env?: Record<string, string>;
}

/** Starts a program beside a peer. Its answer to `/held` waits for SIGUSR2. */
export async function start(setup: Setup = {}) {
  const { kind = "node:http", source = kinds[kind], options = "", after = "", env = {} } = setup;
  const [command, ...flags] = setup.runtime ?? [process.execPath, "--input-type=module", "-e"];
  const peer = await createNode({ name: "peer", bind: `${loopback}:0` });
  const [port, probes] = [await freePort(), await freePort()];
  const program = `
    import { once } from "node:events";
    import { createServer } from "node:http";
    import { setTimeout as sleep } from "node:timers/promises";
    import { createNode } from "hearsay";
    import { optionsFromEnv, run, schedule } from "hearsay/app";
    const [host, port] = ["${loopback}", ${port}];
    const node = await createNode({ ...optionsFromEnv(), name: "app", bind: host + ":0" });
    const released = once(process, "SIGUSR2");
    async function handle({ url }, response) {
      console.log(url);
      if (url === "/events") return response.writeHead(200, { "Content-Type": "text/event-stream" }).write(":\\n\\n");
      if (url === "/held") await released.then(() => node.ready()).then(() => node.shared.set("held", true));
      response.end(url === "/large" ? "x".repeat(16_000_000) : "done");
    }
    const route = (request, reply) => void handle(request.raw, reply.hijack().raw);
    const fastify = async (options) => (await import("fastify")).default(options).get("/*", route);
    let later;
    ${source}
    const cleanup = () => console.log("cleanup:", node.local().status);
    await run(node, { servers: [server], probes: host + ":${probes}", timeoutMs: 3_600_000, cleanup, ${options} });
    await later?.();
    ${after}`;
  const child = spawn(command!, [...flags, program], {
    cwd: root,
    // The home directory has the secret that the program shares with its peer.
    env: { HOME: homedir(), HEARSAY_SEEDS: `${loopback}:${peer.port}`, ...env },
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

export async function startWithOpenRequest(setup?: Setup) {
  const app = await start(setup);
  expect(await app.ready).toBe("ready");
  const held = app.ask("/held");
  await expect.poll(app.output).toContain("/held");
  return { ...app, held };
}

export async function checkHttp2(setup: Setup): Promise<void> {
  const app = await start(setup);
  await app.ready;
  const [busy, idle] = [0, 1].map(() => connect(`http://${loopback}:${app.port}`).on("error", () => {}));
  await once(idle!, "remoteSettings");
  const held = text(busy!.request({ ":path": "/held" }));
  await once(
    busy!.request({ ":path": "/events" }).on("error", () => {}),
    "data",
  );
  app.child.kill();
  await Promise.all([once(busy!, "goaway"), once(idle!, "goaway")]);
  app.child.kill("SIGUSR2");
  expect([await held, await app.exitCode], app.output()).toEqual(["done", 0]);
  await app.untilLeft();
}

/** The listener acts like terminus: it waits, closes the server, and raises the signal again. */
export async function checkRaisedSignal(setup?: Setup): Promise<void> {
  const source = `${kinds["node:http"]}
    const raised = once(process, "SIGTERM").then(async () => {
      await sleep(1100);
      console.log("closing");
      if (await new Promise((closed) => server.close(closed))) process.exit(1);
      process.kill(process.pid, "SIGTERM");
      await sleep(100);
    });`;
  const app = await startWithOpenRequest({ ...setup, source, options: "cleanup: () => raised" });
  await app.ask("/events");
  app.child.kill();
  await expect.poll(app.output).toContain("closing");
  await expect.poll(() => app.ask("/")).toBe("ECONNREFUSED");
  app.child.kill("SIGUSR2");
  expect([await app.held, await app.exitCode], app.output()).toEqual([200, 0]);
  await app.untilLeft();
}

/** Programs that call the node until the process ends. */
export const lateCalls: Readonly<Record<string, string>> = {
  "a timer": 'setInterval(() => node.counter("calls").add(), 10);',
  "a timer that throws": 'setInterval(() => node.local().status === "left" && node.handle("late", () => {}), 10);',
  "a top-level loop": 'for (;;) await node.counter("calls").add().then(() => sleep(10));',
};

export async function checkLateCall(place: string, setup?: Setup): Promise<void> {
  const options = 'cleanup: () => sleep(200).then(() => console.log("cleaned up"))';
  const app = await start({ ...setup, options, after: `console.log("running"); ${lateCalls[place]}` });
  await expect.poll(app.output).toContain("running");
  app.child.kill();
  expect(await app.exitCode, app.output()).toBe(0);
  expect(app.output()).toMatch(/failed with LEFT during shutdown.*cleaned up/s);
  await app.untilLeft();
}

export async function checkOwnError(fault: string, setup?: Setup): Promise<void> {
  const options = `cleanup: () => new Promise(() => setTimeout(() => {
    const error = new Error("no " + "invoice");
    ${fault};
  }))`;
  const app = await start({ ...setup, options, after: 'console.log("running");' });
  await expect.poll(app.output).toContain("running");
  app.child.kill();
  expect([await app.exitCode, app.output()]).toEqual([1, expect.stringContaining("no invoice")]);
}
