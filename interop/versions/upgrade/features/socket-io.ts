/**
 * Socket.IO: each server has one real client, which gets each broadcast of its zone once and in order. While its server is replaced, the
 * client's session waits on another server.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { NodeError } from "hearsay";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import type { Feature } from "../feature.ts";
import { NAMES, zoneMembers } from "../versions.ts";

const PORT = 8080;
const SESSION_MS = 600_000;

export const socketIo: Feature = {
  name: "Socket.IO",
  async start(node, { name, site, library, record }) {
    const http = createServer();
    const connectionStateRecovery = { maxDisconnectionDuration: SESSION_MS };
    const io = new Server(http, { adapter: library.createAdapter(node), connectionStateRecovery });
    const { adapter } = io.of("/");
    adapter.on("error", (error: NodeError) => {
      // A closing server waits only 0.5 s for a confirmation of its last messages. The clients show whether these have arrived.
      if (error.code !== "CLOSED") record("problem", { value: String(error) });
    });
    // Only a recovered session is in the room after a replacement.
    io.on("connection", (socket) => socket.on("join", async (joined) => joined(await socket.join("news"))));
    await adapter.init();
    await once(http.listen(PORT, site.addresses[name]), "listening");
    return {
      async step(id) {
        record("sent", { id });
        io.to("news").emit("news", id);
      },
      view: async () => ({ clients: (await io.in("news").fetchSockets()).length }),
      stop: () => io.close(),
    };
  },
  connect(site, record) {
    const clients = NAMES.map((name) => {
      const options = { transports: ["websocket"], reconnectionDelay: 100, reconnectionDelayMax: 500 };
      const client = connect(`http://${site.addresses[name]}:${PORT}`, options);
      client.emit("join", () => record({ name, is: "ready" }));
      client.on("news", (id) => record({ name, is: "got", id }));
      return client;
    });
    return {
      [Symbol.dispose]() {
        for (const client of clients) client.close();
      },
    };
  },
  lacking: (phase) => phase.unheard("zone"),
  losses: (history) => [
    ...history
      .all("ready")
      .flatMap(({ name, at }) =>
        history.brokenStreams(name, history.all("got", [name]), zoneMembers(name), (sent) => sent.at > at),
      ),
    ...history.wrongViews((name) => ({ clients: zoneMembers(name).length })),
  ],
};
