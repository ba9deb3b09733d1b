/**
 * Connects the `FileService` of a device to its peers, which have the name `ADDRESS:PORT`. Devices are near and gateways are far, so that
 * gateways are asked only for what no device has.
 */

import { formatEndpoint } from "@hearsay/core";
import { createSigner, newKeyPair } from "@hearsay/features/identity/node/ed25519";
import { NodeError } from "@hearsay/node/api/errors";
import { parseTarget } from "@hearsay/node/network/target";
import type { FileNetwork } from "../../files/node/file-network.ts";
import { decodeReply, decodeRequest } from "../../files/protocol/messages.ts";
import type { DeviceContext } from "./device-context.ts";

/** Time without a chunk from another device after which gateways are asked for all missing ones: ms. Less if `awakeMs` is short. */
const longestStarvationTimeoutMs = 10_000;
/** Longest time until the device asks a peer again for its chunks: ms. Thousands of devices may ask one gateway. */
const gatewayMapMs = 16_000;
const deviceMapMs = 3000;

export function deviceFileNetwork(
  { name, settings, platform, time, logger, rng, schedule, book, network }: DeviceContext,
  { published, isNeeded }: Pick<FileNetwork, "published" | "isNeeded">,
): FileNetwork {
  const starvationTimeoutMs = Math.min(longestStarvationTimeoutMs, settings.awakeMs / 4);
  /** When another device has sent a chunk last. */
  let fedAt = Number.NEGATIVE_INFINITY;
  /** Whether other devices send no chunks, so that a gateway has to. */
  const isStarving = () => {
    const now = time.now();
    return now - Math.max(fedAt, schedule.wokeAt) > starvationTimeoutMs || book.awake(now).length === 0;
  };
  const refuse = () => Promise.reject(new NodeError("UNSUPPORTED", "a device cannot publish files"));
  return {
    name,
    time,
    disk: platform.disk,
    logger,
    seed: rng.uint32(),
    servers: () => [...book.awake(time.now()), ...book.gateways()].map(({ endpoint }) => formatEndpoint(endpoint)),
    maxRefreshMs: (peer) => (book.isGateway(peer) && !isStarving() ? gatewayMapMs : deviceMapMs),
    source: () => {
      const home = book.gateways()[0];
      return home && formatEndpoint(home.endpoint);
    },
    isNear: (peer) => !book.isGateway(peer),
    mayHaveNat: true,
    headStartMs: starvationTimeoutMs / 10,
    request: async (peer, body, timeoutMs) => {
      const target = parseTarget(peer);
      if ("problem" in target || target.kind !== "address" || target.port === undefined) return undefined;
      const to = { address: target.address, port: target.port };
      const reply = await network.request(to, { kind: "chunk", isStarving: isStarving(), body }, timeoutMs);
      if (reply === undefined && network.isOpen) book.onSilent(peer);
      const isChunk = decodeRequest(body)?.wants === "chunk" && reply && decodeReply(reply)?.status === "ok";
      if (isChunk && !book.isGateway(peer)) fedAt = time.now();
      return reply;
    },
    published,
    publish: refuse,
    unpublish: refuse,
    isNeeded,
    // Only checks the signatures of others.
    signer: async () => createSigner(newKeyPair(), 1),
  };
}
