/**
 * Closes idle connections: those without a request whose answer the client still waits for or reads.
 *
 * - While the server runs, to keep places free for new connections. A health check needs one, although other clients keep all connections
 *   open that they may: when few places are left, the connection that has waited for longest without a request is closed.
 * - When the server closes. Node.js itself would also close connections whose answer it holds complete in memory, and so cut off clients
 *   that are still reading.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";

/** When the server closes, a connection on which nothing moves for this time is closed: ms. */
const STALLED_MS = 1000;

/** @param onClosed called when a connection is closed for a new one */
export function closeIdleConnections(server: Server, maxOpen: number, onClosed: () => void): void {
  /** Open requests of each connection. */
  const open = new Map<Socket, number>();
  /** Connections without one, the longest idle first. */
  const idle = new Set<Socket>();
  let isClosing = false;
  server.on("connection", (socket: Socket) => {
    open.set(socket, 0);
    idle.add(socket);
    socket.once("close", () => {
      open.delete(socket);
      idle.delete(socket);
    });
    const [oldest] = idle;
    if (open.size <= maxOpen || oldest === undefined || oldest === socket) return;
    // Its event `close` comes later, and further connections may come before it.
    open.delete(oldest);
    idle.delete(oldest);
    oldest.destroy();
    onClosed();
  });
  server.on("request", ({ socket }: { readonly socket: Socket }, response: ServerResponse) => {
    const count = (change: number) => {
      const requests = open.get(socket);
      if (requests === undefined) return;
      open.set(socket, requests + change);
      if (requests + change > 0) idle.delete(socket);
      else if (isClosing) socket.destroy();
      else idle.add(socket);
    };
    count(1);
    // The system has the whole answer then, or the client has gone.
    response.on("close", () => count(-1));
  });
  // `server.close` calls this method.
  server.closeIdleConnections = () => {
    isClosing = true;
    // With a listener, Node.js no longer destroys a socket at its timeout.
    server.on("timeout", closeIfStalled);
    for (const socket of open.keys()) {
      if (idle.has(socket)) socket.destroy();
      else socket.setTimeout(STALLED_MS);
    }
  };
}

/** After a blocked event loop, timers fire before sockets read or write. So a socket gets one more turn to show progress. */
function closeIfStalled(socket: Socket): void {
  const before = progressOf(socket);
  setImmediate(() => {
    if (progressOf(socket) !== before) socket.setTimeout(STALLED_MS);
    else socket.destroy();
  });
}

/** Changes when the kernel takes or delivers data. Only the handle shows the progress within one write (Node.js `net.js` `_onTimeout`). */
function progressOf(socket: Socket & { readonly _handle?: { readonly writeQueueSize?: number } | null }): number {
  return socket.bytesRead + socket.bytesWritten - (socket._handle?.writeQueueSize ?? 0);
}
