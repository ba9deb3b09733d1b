/** Answers the requests of other devices. */

import { emptyBytes, formatEndpoint } from "@hearsay/core";
import type { FileService } from "../../files/node/file-service.ts";
import { type DevicePeer, encodeGreetingReply } from "../protocol/messages.ts";
import type { DeviceContext } from "./device-context.ts";
import type { ReceivedRequest } from "./device-network.ts";
import { DeviceUploads, filesReply } from "./device-uploads.ts";
import type { Greetings } from "./greetings.ts";

export class DeviceRequests {
  readonly #context: DeviceContext;
  readonly #greetings: Greetings;
  readonly #files: FileService;
  readonly #uploads: DeviceUploads;

  constructor(context: DeviceContext, greetings: Greetings, files: FileService) {
    this.#context = context;
    this.#greetings = greetings;
    this.#files = files;
    this.#uploads = new DeviceUploads(files, (address) => context.book.isAwake(address, context.time.now()));
  }

  answer({ from, sender, request, answer }: ReceivedRequest): void {
    const { book, schedule, time } = this.#context;
    const peer: DevicePeer = { endpoint: { address: from.address, port: sender.port }, schedule: sender.schedule };
    const sent = request.kind === "greeting" ? [...book.gateways().slice(0, 2), ...book.sample()] : [];
    if (sender.port > 0) book.merge([peer], schedule.announced);
    const files = this.#greetings.filesChecksum;
    if (request.kind === "greeting") {
      book.merge(request.peers, schedule.announced, sent);
      const reply = { isHome: false, isGateway: false, files, orders: emptyBytes, peers: sent };
      void answer(encodeGreetingReply(reply, time.now()), emptyBytes);
    } else if (request.kind === "files") {
      void answer(filesReply(this.#files, files, request.name, request.version), emptyBytes);
    } else {
      this.#uploads.answer(sender.port > 0 ? formatEndpoint(peer.endpoint) : "", request, answer);
    }
  }
}
