/**
 * Delays the answers from which a peer learns what this node holds, until the logs of the state file have those data. A leaving peer takes
 * such an answer for a confirmation, and a kill of this node must not undo a confirmation.
 */
export interface LogGate {
  /** Whether the logs lack changes, and are expected to get them. */
  readonly isBehind: boolean;
  /**
   * Calls `send` in a later command of the scope, when the logs have the changes until now or have failed. Returns false if too many
   * answers wait. The peer then has to ask again.
   */
  hold(send: () => void): boolean;
}

/** Calls `send` at once, unless the gate has to hold it. */
export function sendWhenLogged(gate: LogGate | undefined, send: () => void): void {
  if (gate?.isBehind) gate.hold(send);
  else send();
}
