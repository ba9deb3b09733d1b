/** Answers the requests of other devices. */

import { emptyBytes, formatEndpoint } from "@hearsay/core";
import type { FileService } from "../../files/node/file-service.ts";
import { type DevicePeer, encodeGreetingReply } from "../protocol/messages.ts";
import type { DeviceContext } from "./device-context.ts";
import type { ReceivedRequest } from "./device-network.ts";
import { DeviceUploads, filesReply } from "./device-uploads.ts";
import type { Greetings } from "./greetings.ts";

export function deviceRequests({ book, schedule, time }: DeviceContext, greetings: Greetings, service: FileService) {
  const uploads = new DeviceUploads(service, (address) => book.isAwake(address, time.now()));
  return ({ from, sender, request, answer }: ReceivedRequest): void => {
    const peer: DevicePeer = { endpoint: { address: from.address, port: sender.port }, schedule: sender.schedule };
    const sent = request.kind === "greeting" ? [...book.gateways().slice(0, 2), ...book.sample()] : [];
    if (sender.port > 0) book.merge([peer], schedule.announced);
    const files = greetings.filesChecksum;
    if (request.kind === "greeting") {
      book.merge(request.peers, schedule.announced, sent);
      const reply = { isHome: false, isGateway: false, files, orders: emptyBytes, peers: sent };
      void answer(encodeGreetingReply(reply, time.now()), emptyBytes);
    } else if (request.kind === "files") {
      void answer(filesReply(service, files, request.name, request.version), emptyBytes);
    } else {
      uploads.answer(sender.port > 0 ? formatEndpoint(peer.endpoint) : "", request, answer);
    }
  };
}
