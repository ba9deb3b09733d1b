/** An error of an operation that the client causes, in the words of both protocols. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  /** The status and the code of an HTTP answer, which also has `message`. */
  readonly status: number;
  readonly code: string;
  /** The error of an RPC answer. Clients compare it, so it must not change. */
  readonly rpcText: string;

  constructor(status: number, code: string, message: string, rpcText = message) {
    super(message);
    this.status = status;
    this.code = code;
    this.rpcText = rpcText;
  }
}
