/** Forged messages, which no correct node would send, for tests of their effect. */
import {
  encodeDelta,
  encodeDigest,
  encodeHeartbeat,
  encodeKeyLine,
  encodeNodeWrite,
  encodeOwnerLine,
  encodeSharedWrite,
  encodeTreeNode,
  MessageBuilder,
} from "../codec/encode.ts";
import {
  type Heartbeat,
  type OwnerDelta,
  Section,
  type SharedWrite,
  type SubtreeDigest,
  type TreeNode,
} from "../codec/messages.ts";

export interface Forgery {
  readonly rumour?: boolean;
  readonly roots?: readonly [number, number];
  readonly nodes?: readonly TreeNode[];
  readonly digests?: readonly SubtreeDigest[];
  readonly deltas?: readonly OwnerDelta[];
  readonly writes?: readonly SharedWrite[];
  readonly heartbeats?: readonly Heartbeat[];
}

export function forged(parts: Forgery): Uint8Array {
  const builder = new MessageBuilder(Number.POSITIVE_INFINITY);
  for (const node of parts.nodes ?? []) builder.add(Section.nodes, encodeTreeNode(node));
  for (const { tree, node, complete, owners, keys } of parts.digests ?? []) {
    const lines = [...owners.map(encodeOwnerLine), ...keys.map(encodeKeyLine)];
    builder.add(Section.digests, encodeDigest(tree, node, complete, lines));
  }
  for (const delta of parts.deltas ?? [])
    builder.add(Section.deltas, encodeDelta(delta, delta.writes.map(encodeNodeWrite)));
  for (const write of parts.writes ?? []) builder.add(Section.writes, encodeSharedWrite(write));
  for (const heartbeat of parts.heartbeats ?? []) builder.add(Section.heartbeats, encodeHeartbeat(heartbeat));
  const { rumour = false, roots } = parts;
  return builder.finish({ mode: "push-pull", initiator: true, rumour, roots });
}
