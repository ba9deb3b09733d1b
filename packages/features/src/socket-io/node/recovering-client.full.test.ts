/** Each call of the adapter, in each phase of a client's recovery. */
import type { Server } from "socket.io";
import { describe, expect, test } from "vitest";
import { startCluster } from "./testing/cluster.ts";

const ROOMS = ["a", "b", "c"];

interface Case {
  call(io: Server, id: string): unknown;
  /** The client's rooms afterwards. Default: `a` and `b`, as before. */
  readonly rooms?: readonly string[];
  readonly heard?: readonly string[];
}

const cases: Record<string, Case> = {
  emit: { call: (io) => io.to(["a", "b"]).emit("said", "news"), heard: ["news"] },
  "emit to others": { call: (io) => io.except("a").emit("said", "news") },
  socketsJoin: { call: (io) => io.in("a").socketsJoin("c"), rooms: ROOMS },
  socketsLeave: { call: (io, id) => io.in(id).socketsLeave("a"), rooms: ["b"] },
  "socketsLeave of several rooms": { call: (io) => io.socketsLeave(["c", "b", "a"]), rooms: [] },
  "calls for others": {
    call(io) {
      io.except("a").socketsJoin("c");
      io.except("a").socketsLeave("b");
      io.except("a").disconnectSockets();
    },
  },
  "joins, leaves and events in turn": {
    call(io) {
      io.socketsLeave("a");
      io.socketsJoin("c");
      for (const room of ROOMS) io.to(room).emit("said", `early ${room}`);
      io.socketsJoin("a");
      io.socketsLeave("c");
    },
    heard: ["early b", "early c"],
  },
};

const phases = ["is cut off unnoticed", "is away", "begins to reconnect", "waits in a middleware"] as const;
const ways = ([undefined, "rooms"] as const).flatMap((routing) =>
  [
    { to: 0, from: 0 },
    { to: 1, from: 1 },
    { to: 1, from: 2 },
  ].map((way) => ({ routing, ...way })),
);

describe.each(ways)("routing $routing, recovery on server $to, calls of server $from", ({ routing, to, from }) => {
  test.each(phases)("calls apply to a client that %s", async (phase) => {
    const server = { connectionStateRecovery: { skipMiddlewares: false } };
    const cluster = await startCluster({ routing, server });
    const { pool, servers } = cluster;
    const io = servers[from]!;
    let proceed: (() => void) | undefined;
    servers[to]!.use((socket, next) => (socket.recovered ? (proceed = next) : next()));

    /** Takes a new client of server 0 through a recovery, with the call in the test's phase. */
    async function recover(call: Case["call"]) {
      const client = await cluster.client(0, ["a", "b"]);
      const enter = async (entered: typeof phase) => {
        if (entered !== phase) return;
        call(io, client.id);
        await pool.advance("1s");
      };
      client.socket.emit("said", "first");
      await pool.advance("1s");
      client.cut();
      await enter("is cut off unnoticed");
      client.close();
      await enter("is away");
      proceed = undefined as typeof proceed;
      client.begin(to);
      await enter("begins to reconnect");
      await pool.until(() => proceed !== undefined || client.isConnected);
      await enter("waits in a middleware");
      proceed?.();
      await pool.advance("1s");
      for (const room of ROOMS) io.to(room).emit("said", room);
      await pool.advance("1s");
      return client;
    }

    for (const [name, { call, rooms = ["a", "b"], heard = [] }] of Object.entries(cases)) {
      const client = await recover(call);
      expect(client, name).toMatchObject({ recovered: true, heard: ["first", ...heard, ...rooms] });
      const fetched = await pool.until(io.fetchSockets());
      expect(
        fetched.map((socket) => new Set(socket.rooms)),
        name,
      ).toEqual([new Set([client.id, ...rooms])]);
      client.socket.disconnect();
    }
    const kicked = await recover(() => io.in("a").disconnectSockets());
    expect([kicked.isConnected && kicked.recovered, kicked.heard]).toEqual([false, ["first"]]);
    expect(cluster.errors).toEqual([]);
  });
});
