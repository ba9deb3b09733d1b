/** Suspends the time limits after which the HTTP server closes a connection. A pause of the test's process could outlast them. */
import { Socket } from "node:net";
import { onTestFinished, vi } from "vitest";

/** Until the test ends, new timers are fake and sockets get no idle timeouts. Returns the spy on `socket.setTimeout`. */
export function suspendCloseLimits() {
  // Fake timers do not replace the timeouts of sockets.
  const setIdleTimeout = vi.spyOn(Socket.prototype, "setTimeout").mockReturnThis();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => {
    vi.useRealTimers();
    setIdleTimeout.mockRestore();
  });
  return setIdleTimeout;
}
