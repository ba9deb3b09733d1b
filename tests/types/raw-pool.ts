/** Uses the node in a delegate's callbacks, and the result of a reliable send. Only compiled. */
import { createMemberlist, type Memberlist, type MemberlistDelegate } from "hearsay";

export const start = () =>
  createMemberlist({
    delegate: {
      onMessage: (payload, _from, node) => node.broadcast(payload, { name: "a" }),
      // @ts-expect-error the node has no such method
      localState: (_join, node) => node.missing(),
    },
  });

export class Forwarder implements MemberlistDelegate {
  onMessage(payload: Uint8Array, _from: unknown, node: Memberlist): void {
    node.broadcast(payload);
  }
}

export const sendOnce = (node: Memberlist, bytes: Uint8Array) => node.send("a", bytes, { reliable: true });

export async function sendWithRetries(node: Memberlist, bytes: Uint8Array): Promise<boolean> {
  const isWritten: boolean = await node.send("a", bytes, { reliable: true });
  if (isWritten || (await sendOnce(node, bytes)) === true) return true;
  return node.send("a", bytes, { reliable: true });
}
