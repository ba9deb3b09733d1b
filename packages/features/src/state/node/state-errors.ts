/** Converts errors of replicated state to `NodeError`s. */

import { NodeError, type NodeErrorCode } from "@hearsay/node/api/errors";
import { StateError, type StateErrorCode } from "../protocol/config/errors.ts";

const codes: Readonly<Record<StateErrorCode, NodeErrorCode>> = {
  "key-invalid": "BAD_KEY_NAME",
  "value-too-long": "VALUE_TOO_LARGE",
  "too-many-keys": "TOO_MANY_KEYS",
  "ttl-invalid": "BAD_OPTION",
  "snapshot-invalid": "STATE_FILE",
};

/** Runs a command. An error of the protocol machine is thrown as a `NodeError`, with the original as its `cause`. */
export function withStateErrors<T>(command: () => T): T {
  try {
    return command();
  } catch (error) {
    if (error instanceof StateError) throw new NodeError(codes[error.code], error.message, { cause: error });
    throw error;
  }
}

/** Returns the port of a feature that needs replicated state. @throws NodeError UNSUPPORTED if it is off */
export function withState<Port>(port: Port | undefined | false): Port {
  if (port) return port;
  throw new NodeError(
    "UNSUPPORTED",
    "this node has no replicated state: it was started with state: false, or a protocol below 3",
  );
}
