/** The limits of a node's connections, in sockets, bytes and time. */

const MiB = 1024 * 1024;
/** docs/internals/how-it-works.md#connections-between-members lists these limits. */
export const connectionLimits = {
  connections: 512,
  /** From this number on, each new connection closes the idle one that was used least recently. */
  crowded: 448,
  peerQueueBytes: 16 * MiB,
  allQueuesBytes: 128 * MiB,
  /** Large frames that are read at once. */
  incomingBytes: 128 * MiB,
  idleMs: 60_000,
  openMs: 5000,
  silenceMs: 10_000,
} as const;

/** Shortest pause between two dials to one peer: ms. */
export const retryMs = 50;
