/** The option that all asynchronous methods of a node have. */
export interface CallOptions {
  /** When it fires, the call rejects with ABORTED. Work that had begun continues. */
  readonly signal?: AbortSignal;
}
