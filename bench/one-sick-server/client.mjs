// @ts-check
/** A Socket.IO client that reconnects to a random server, and records its sessions and outages. */
import { io } from "socket.io-client";
import { anyOf } from "./users.mjs";

export class Client {
  /** @type {import("./figures.mjs").Session[]} */
  sessions = [];
  /** @type {import("./figures.mjs").Outage[]} */
  outages = [];
  #socket;

  /** @param {import("./site.mjs").Server[]} servers */
  constructor(servers) {
    const anyUrl = () => `http://${anyOf(servers).host.address}:3000`;
    const socket = io(anyUrl(), { transports: ["websocket"], forceNew: true });
    this.#socket = socket;
    socket.io.on("reconnect_attempt", () => Object.assign(socket.io, { uri: anyUrl() }));
    socket.on("disconnect", () => {
      this.outages.push({ from: Date.now(), isRecovered: false });
      for (const session of this.sessions) session.wasInterrupted = true;
    });
    socket.on("connect", () => {
      const outage = this.outages.at(-1);
      if (outage) Object.assign(outage, { to: Date.now(), isRecovered: socket.recovered });
      if (socket.recovered) return;
      for (const session of this.sessions) session.hasEnded = true;
      this.sessions.push({ heard: [], wasInterrupted: false, hasEnded: false });
    });
    socket.on("welcome", () => {
      const session = this.sessions.at(-1);
      if (session) session.joinedAt ??= Date.now();
    });
    socket.on("news", (id) => this.sessions.at(-1)?.heard.push(id));
  }

  get isListening() {
    return this.#socket.connected && this.sessions.at(-1)?.joinedAt !== undefined;
  }

  /** Ends the connection. Socket.IO reconnects after 0.5 to 1.5 s. */
  interrupt() {
    if (this.isListening) this.#socket.io.engine.close();
  }
}
