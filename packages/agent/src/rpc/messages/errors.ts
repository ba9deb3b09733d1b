/** The error messages of Serf's RPC (`ipc.go`). Clients compare them, so they must not change. */
export const RPC_ERRORS = {
  unsupportedCommand: "Unsupported command",
  unsupportedVersion: "Unsupported IPC version",
  duplicateHandshake: "Handshake already performed",
  handshakeRequired: "Handshake required",
  monitorExists: "Monitor already exists",
  invalidFilter: "Invalid event filter",
  streamExists: "Stream with given sequence exists",
  noPendingQuery: "No pending queries matching ID",
  authRequired: "Authentication required",
  invalidAuthToken: "Invalid authentication token",
  reservedQueryName: "Queries cannot contain the '_serf_' prefix",
  joinAfterLeave: "Serf can't Join after Leave or Shutdown",
  forceLeaveTimeout: "timed out broadcasting node removal",
  tagsTimeout: "timeout waiting for update broadcast",
  tagsTooLarge: "Encoded length of tags exceeds limit of 512 bytes",
  responseSent: "response already sent",
  responseLate: "response is past the deadline",
  /** Not in Serf, which accepts any number of events and loses some. */
  eventQueueFull: "User event queue is full",
  unsupportedFeature: "Feature not supported",
  /** Prefix of each error of `respond`. Serf's text mentions a key query even if the query was of another kind. */
  respondPrefix: "failed to respond to key query: ",
} as const;

export type RpcErrorName = keyof typeof RPC_ERRORS;

/** The name of an agent's error message. Serf's RPC carries no codes, so clients read its texts here. */
export function rpcErrorName(text: string): RpcErrorName | undefined {
  return (Object.keys(RPC_ERRORS) as RpcErrorName[]).find((name) => RPC_ERRORS[name] === text);
}

/** An invalid request. The connection is closed without an answer, as in Serf. */
export class RefusedRequest extends Error {
  override readonly name = "RefusedRequest";
}

/** NodeError code -> error message. */
export type Translations = Readonly<Record<string, string>>;

/**
 * The message of an error for RPC clients: the translation of its code if there is one, else the message of the Serf layer,
 * which has Serf's wording, else the error's own message.
 */
export function serfText(error: unknown, translations: Translations = {}): string {
  if (!(error instanceof Error)) return String(error);
  const code = "code" in error ? String(error.code) : "";
  if (Object.hasOwn(translations, code)) return translations[code]!;
  // Compare the name, not the class: an error from a worker thread has lost its class.
  const { cause } = error;
  if (cause instanceof Error && cause.name === "SerfError" && cause.message !== "") return cause.message;
  return error.message === "" ? String(error) : error.message;
}

export const RESPOND_WORDS = { ALREADY_ANSWERED: RPC_ERRORS.responseSent, TOO_LATE: RPC_ERRORS.responseLate };
