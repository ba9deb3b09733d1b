/** Base class of the models that send only packets: it opens no stream, and answers none. */

import type { Endpoint, StreamMessage, StreamReply, StreamRequest } from "@hearsay/core";

export abstract class PacketMachine {
  abstract nextDeadline(): number;

  latestDeadline(): number {
    return this.nextDeadline();
  }

  /** A refused datagram counts as a lost one. */
  handleSendFailure(): void {}

  pollStream(): StreamRequest | undefined {
    return undefined;
  }

  streamPayload(_id: number, _now: number): Uint8Array | undefined {
    return undefined;
  }

  handleStreamRequest(_from: Endpoint, _message: StreamMessage): StreamReply {
    return { bytes: undefined };
  }

  handleStreamRequestError(): StreamReply {
    return { bytes: undefined };
  }

  handleStreamReply(_id: number, _message: StreamMessage): void {}

  handleStreamEnd(_id: number): void {}
}
