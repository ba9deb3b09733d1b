/** The part of the Socket.IO adapter that every node has: it passes frames to the node's servers, or answers that there is none. */

import { serverLinkMessageType } from "@hearsay/core";
import { keyOfCopies } from "@hearsay/node/api/version";
import { readMetrics } from "@hearsay/node/metrics/metric-table";
import type { ApiHost, ApiPart, Feature } from "@hearsay/node/port/feature";
import type { NodePort } from "@hearsay/node/port/node-port";
import type { Stop } from "@hearsay/node/port/stop";
import { lossesOf } from "../../channels/node/feature.ts";
import type { Losses } from "../../channels/node/losses.ts";
import { FrameKind, Frames, KEY_AT } from "../protocol/frames.ts";
import { type FramePort, FrameService } from "./frame-service.ts";
import { type LinkActivity, type ServerCounts, socketIoMetricSpecs } from "./metrics.ts";
import * as mirror from "./mirror.ts";

/** The method of a node that returns its `Switchboard`. Not part of the public API. */
export const switchboardMethod = keyOfCopies("socket.io");

/** A Socket.IO server, as its node sees it. */
export interface FrameListener {
  /** @param body the bytes after the key */
  onFrame(from: string, kind: number, body: Buffer): void;
  /** Bytes of the member arrive, and complete no frame yet. */
  onReceiving(member: string): void;
  /** Frames to or from the member may be lost. */
  onLoss(member: string): void;
  onMemberChange(): void;
  onNodeEnd(): void;
  links(): LinkActivity[];
}

/** The Socket.IO servers of a node. */
export class Switchboard {
  /** By `frameKeyOf` the key. */
  readonly listeners = new Map<string, FrameListener>();
  readonly node: NodePort;
  readonly port: FramePort;
  readonly losses: Losses;
  readonly stop: Stop;
  /** Undefined until the node has had a server. */
  counts: ServerCounts | undefined;

  constructor({ node, stop }: ApiHost, port: FramePort, losses: Losses) {
    this.stop = stop;
    this.losses = losses;
    this.node = node;
    this.port = port;
    port.onNotices = (notices) => {
      for (const [member, frame] of notices) {
        if (frame?.length) this.#onFrame(member, Buffer.from(frame.buffer, frame.byteOffset, frame.length));
        else if (frame) for (const listener of this.listeners.values()) listener.onReceiving(member);
        else for (const listener of this.listeners.values()) listener.onLoss(member);
      }
    };
  }

  #onFrame(from: string, frame: Buffer): void {
    const keyEnd = KEY_AT + frame[2]!;
    const key = frame.toString("latin1", KEY_AT, keyEnd);
    const listener = this.listeners.get(key);
    if (listener) listener.onFrame(from, frame[1]!, frame.subarray(keyEnd));
    else if (frame[1] !== FrameKind.absent) {
      queueMicrotask(() => this.port.send([[from, newFrame(FrameKind.absent, key, 0)]]));
    }
  }
}

/** An application's key as frames carry it: its UTF-8 bytes, read as Latin-1. */
export const frameKeyOf = (key: string): string => Buffer.from(key).toString("latin1");

/** A frame whose last `bodyBytes` the caller has to write. */
export function newFrame(kind: number, key: string, bodyBytes: number): Buffer {
  const frame = Buffer.allocUnsafe(KEY_AT + key.length + bodyBytes);
  frame[0] = serverLinkMessageType;
  frame[1] = kind;
  frame[2] = key.length;
  frame.write(key, KEY_AT, "latin1");
  return frame;
}

export const socketIoFeature: Feature<FrameService | undefined, FramePort | undefined> = {
  name: "socket-io",
  extensions: ({ isExtended }) => (isExtended ? [(scope) => new Frames(scope)] : []),
  open: (host) => (host.settings.isExtended ? new FrameService(host) : undefined),
  mirror,
  api(host, port): ApiPart {
    if (!port) return { members: {} };
    const switchboard = new Switchboard(host, port, lossesOf(host));
    const links = () => [...switchboard.listeners.values()].flatMap((listener) => listener.links());
    return {
      members: { [switchboardMethod]: () => switchboard },
      metrics() {
        if (!switchboard.counts) return [];
        const queuedBytes = links().reduce((most, link) => Math.max(most, link.queuedBytes), 0);
        return readMetrics(socketIoMetricSpecs(), { stats: switchboard.counts, measures: { queuedBytes } });
      },
      activity: () => switchboard.counts && { ...switchboard.counts, links: links() },
      onMemberChange() {
        for (const listener of switchboard.listeners.values()) listener.onMemberChange();
      },
      end() {
        for (const listener of switchboard.listeners.values()) listener.onNodeEnd();
      },
    };
  },
};
