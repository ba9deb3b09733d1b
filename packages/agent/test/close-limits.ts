/** Suspends the time limits after which the HTTP server closes a connection. A pause of the test's process could outlast them. */
import { Socket } from "node:net";
import { vi } from "vitest";

/** Until the result is disposed of, new timers are fake and sockets get no idle timeouts. `setIdleTimeout` records those calls. */
export function suspendCloseLimits() {
  // Fake timers do not replace the timeouts of sockets.
  const setIdleTimeout = vi.spyOn(Socket.prototype, "setTimeout").mockReturnThis();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  return {
    setIdleTimeout,
    [Symbol.dispose]() {
      vi.useRealTimers();
      setIdleTimeout.mockRestore();
    },
  };
}
