/** Compares two servers with this adapter against one with Socket.IO's own, for arbitrary JSON as a room, an argument and a handshake. */
import fc from "fast-check";
import { Server, type Socket } from "socket.io";
import { describe, expect, test } from "vitest";
import { isFullTier } from "../../../../../tests/tiers.ts";
import { Connection, startCluster } from "./testing/cluster.ts";

const names = fc.constantFrom(
  "toString",
  "valueOf",
  "toJSON",
  "__proto__",
  "constructor",
  "length",
  "byteLength",
  "rawJSON",
  "then",
  "pid",
  "offset",
);
const strings = fc.constantFrom("", "1", "null", "\0", "\u00001", "\ud800", "[object Object]", "x".repeat(200));
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(strings, names, fc.constantFrom(1, null, true)),
    fc.jsonValue({ maxDepth: 2, stringUnit: "binary" }),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.array(fc.tuple(names, tie("value")), { maxLength: 3 }).map(Object.fromEntries),
  ),
}));
const json = value.map((one) => JSON.stringify(one));

/** The uses that a program makes of a client's value. */
const uses = {
  join: (socket, room) => socket.join(room),
  leave: (socket, room) => socket.leave(room),
  to: (socket, room) => socket.nsp.to(room).emit("said", "to", 0),
  except: (socket, room) => socket.except(room).emit("said", "except", 0),
  emit: (socket, argument) => socket.nsp.emit("said", argument, 0),
  socketsJoin: (socket, room) => socket.nsp.socketsJoin(room),
  socketsLeave: (socket, room) => socket.nsp.socketsLeave(room),
  data: (socket, data) => void (socket.data = { data }),
  async fetch(socket, room) {
    const sockets = await socket.nsp.except(room).fetchSockets();
    return sockets
      .map(({ handshake, rooms, data }) => JSON.stringify([handshake.auth, [...rooms].slice(1), data]))
      .sort();
  },
} satisfies Record<string, (socket: Socket, value: string) => unknown>;
type Use = keyof typeof uses;
type Step = readonly [client: number, use: Use, json: string];
const allUses = Object.keys(uses) as Use[];
const stepsOf = (values: string[]) =>
  fc.array(fc.tuple(fc.nat(1), fc.constantFrom(...allUses), fc.constantFrom(...values)), { minLength: 8 });

describe.each([
  [undefined, false],
  ["rooms", false],
  ["rooms", true],
] as const)("routing %s, recovery %s", (routing, recovers) => {
  async function start() {
    const server = recovers ? { connectionStateRecovery: { maxDisconnectionDuration: 300 } } : {};
    const cluster = await startCluster({ size: 2, routing, server });
    const { pool } = cluster;

    /** Connects a client to each server. Returns the events of both clients, and the results of the steps. */
    async function play(servers: Server[], auth: string, steps: readonly Step[]) {
      const clients: { socket: Socket; events: string[] }[] = [];
      for (const io of servers) {
        const [connection, events] = [new Connection(), [] as string[]];
        connection.receive = (text) => text[0] === "2" && events.push(JSON.stringify(JSON.parse(text.slice(1))[1]));
        const connected = new Promise<Socket>((resolve) => io.once("connection", resolve));
        (io as unknown as { onconnection(connection: Connection): void }).onconnection(connection);
        connection.emit("data", auth[0] === "{" ? `0${auth}` : `0{"pid":${auth},"offset":${auth}}`);
        clients.push({ socket: await pool.until(connected), events });
      }
      const results: unknown[] = [];
      for (const [client, use, text] of steps) {
        results.push(await pool.until(Promise.resolve(uses[use](clients[client]!.socket, JSON.parse(text)))));
        await pool.advance(10);
      }
      for (const { socket } of clients) socket.conn.close();
      return { results, events: clients.map(({ events }) => events) };
    }
    return { cluster, play, own: new Server(server) };
  }

  test("both adapters give the same results", async () => {
    const { cluster, play, own } = await start();
    const scripts = fc.array(json, { minLength: 1, maxLength: 3 }).chain(stepsOf);
    const property = fc.asyncProperty(json, scripts, async (auth, steps) => {
      expect(await play(cluster.servers, auth, steps)).toEqual(await play([own, own], auth, steps));
    });
    await fc.assert(property, { numRuns: isFullTier ? 1000 : 50 });
    await cluster.pool.until(cluster.stop(0));
    expect(cluster.errors).toEqual([]);
  });

  test.each([
    ["BAD_VALUE", `${"[".repeat(600)}${"]".repeat(600)}`],
    ["VALUE_TOO_LARGE", `"${"x".repeat(4 << 20)}"`],
  ])("a value that cannot travel is reported as %s, and throws nowhere", async (code, text) => {
    const { cluster, play } = await start();
    await play(cluster.servers, text, [
      ...allUses.map((use): Step => [0, use, text]),
      [0, "join", text],
      [1, "fetch", "0"],
    ]);
    await cluster.pool.until(cluster.stop(0));
    expect(new Set(cluster.errors.map((error) => error.code))).toEqual(new Set([code]));
  });
});
