/**
 * Three Socket.IO servers as processes of the built package, and 60 clients behind a load balancer, at 100 messages a second.
 * Connections are cut silently. After `kill -9` and after a pause of 20 s, no recovered client lacks a message.
 */
import { once } from "node:events";
import { type AddressInfo, createServer, connect as dial, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { io as connect } from "socket.io-client";
import { expect, onTestFinished, test } from "vitest";
import { closedAddress } from "../../tests/loopback.ts";
import { launch, mendedMs, sleep } from "../harness.ts";

const ROOMS = 10;
const CLIENTS = 60;
const INTERVAL_MS = 30;
const program = fileURLToPath(new URL("rooms-server.mjs", import.meta.url));
const poll = (read: () => unknown) => expect.poll(read, { timeout: mendedMs });

/** Passes connections to the `ports` in turn. */
async function startBalancer() {
  const ports = new Set<number>();
  const fronts = new Set<Socket>();
  const sockets: Socket[] = [];
  let turn = 0;
  const server = createServer((front) => {
    const back = dial([...ports][turn++ % ports.size]!, "127.0.0.1");
    sockets.push(front, back);
    fronts.add(front);
    front.on("data", (bytes) => back.write(bytes));
    back.on("data", (bytes) => fronts.has(front) && front.write(bytes));
    front.on("error", () => {}).on("close", () => fronts.delete(front));
    back.on("error", () => {}).on("close", () => front.end());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  /** Every `nth` client gets nothing for a while, and then loses its connection. Its server notices neither. */
  async function cut(nth: number) {
    const chosen = [...fronts].filter((_, i) => i % nth === 0);
    for (const front of chosen) fronts.delete(front);
    await sleep(300);
    for (const front of chosen) front.destroy();
  }
  return { ports, cut, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

function startClient(url: string, room: number, problems: string[]) {
  const options = { transports: ["websocket"], forceNew: true, reconnectionDelay: 50, reconnectionDelayMax: 200 };
  const socket = connect(url, { ...options, auth: { room: `room${room}` } });
  onTestFinished(() => void socket.close());
  /** By the process of a server: the number of its last message. */
  const last = new Map<number, number>();
  const client = { socket, room, last, sessions: 0, recoveries: 0, isWelcome: false };
  socket.on("connect", () => {
    if (socket.recovered) client.recoveries++;
    else {
      client.sessions++;
      client.isWelcome = false;
      last.clear();
    }
  });
  socket.on("disconnect", () => (client.isWelcome = false));
  let isJoined = false;
  socket.on("connect", () => (isJoined &&= socket.recovered));
  socket.on("welcome", (name: string) => {
    if (name !== `room${room}`) problems.push(`a client of room${room} has the data of ${name}`);
    client.isWelcome = true;
    isJoined = true;
  });
  socket.on("said", (pid: number, number: number) => {
    // Messages are promised from the end of the join on. A later session begins in the middle of each server's messages.
    if (!isJoined) return;
    const expected = last.has(pid) ? last.get(pid)! + ROOMS : client.sessions === 1 ? room : number;
    if (number !== expected) problems.push(`room${room}: message ${number} of ${pid} follows ${last.get(pid)}`);
    last.set(pid, number);
  });
  return client;
}

test("clients miss nothing in rolling restarts and cut connections, and none recovers wrongly in a crash or a pause", async () => {
  const addresses = [await closedAddress(), await closedAddress(), await closedAddress()];
  const problems: string[] = [];
  const balancer = await startBalancer();

  async function start(i: number) {
    const child = launch([
      process.execPath,
      program,
      `s${i}`,
      `${ROOMS}`,
      `${INTERVAL_MS}`,
      addresses[i]!,
      ...addresses,
    ]);
    onTestFinished(() => void child.kill("SIGKILL"));
    createInterface(child.stderr!).on("line", (line) => problems.push(`s${i}: ${line}`));
    const lines = createInterface(child.stdout!)[Symbol.asyncIterator]();
    const read = async () => Number((await lines.next()).value);
    const port = await read();
    balancer.ports.add(port);
    return { child, pid: child.pid!, port, read, tell: (line: string) => child.stdin!.write(`${line}\n`) };
  }

  const servers = await Promise.all([0, 1, 2].map(start));
  const clients = Array.from({ length: CLIENTS }, (_, i) => startClient(balancer.url, i % ROOMS, problems));
  const allConnected = () => poll(() => clients.every(({ isWelcome }) => isWelcome)).toBe(true);
  const allHave = (pid: number, sent: number) =>
    poll(
      () => problems.length > 0 || clients.every(({ last, room }) => (last.get(pid) ?? room - ROOMS) + ROOMS >= sent),
    ).toBe(true);
  const allHear = async () => {
    const before = clients.map(({ last }) => new Map(last));
    const hears = (i: number) =>
      servers.every(({ pid }) => clients[i]!.last.has(pid) && clients[i]!.last.get(pid) !== before[i]!.get(pid));
    await poll(() => clients.every((_, i) => hears(i))).toBe(true);
  };
  await allConnected();
  for (const { tell } of servers) tell("speak");

  for (let round = 0; round < 10; round++) {
    const { child, pid, port, read } = servers[round % 3]!;
    const exit = once(child, "exit");
    const cutting = balancer.cut(4 + (round % 3));
    balancer.ports.delete(port);
    child.kill("SIGTERM");
    const sent = await read();
    expect(await exit).toEqual([0, null]);
    servers[round % 3] = await start(round % 3);
    servers[round % 3]!.tell("speak");
    await cutting;
    await allHear();
    await allConnected();
    expect(clients.map(({ sessions }) => sessions)).toEqual(Array(CLIENTS).fill(1));
    await allHave(pid, sent);
    expect(problems).toEqual([]);
  }
  expect(clients.reduce((sum, { recoveries }) => sum + recoveries, 0)).toBeGreaterThan(4 * CLIENTS);

  balancer.ports.delete(servers[1]!.port);
  servers[1]!.child.kill("SIGKILL");
  await once(servers[1]!.child, "exit");
  await balancer.cut(3);
  servers[1] = await start(1);
  servers[1].tell("speak");
  await allHear();

  // Clients move while the paused server is silent, and after it was declared failed.
  const paused = servers[2]!;
  balancer.ports.delete(paused.port);
  paused.child.kill("SIGSTOP");
  await Promise.all([balancer.cut(3), sleep(15_000).then(() => balancer.cut(5)), sleep(20_000)]);
  paused.child.kill("SIGCONT");
  await allConnected();
  await allHear();
  await allHear();
  for (const { pid, tell, read } of servers) {
    tell("rest");
    await allHave(pid, await read());
  }
  expect(problems).toEqual([]);
  expect(clients.some(({ sessions }) => sessions === 1)).toBe(true);
});
