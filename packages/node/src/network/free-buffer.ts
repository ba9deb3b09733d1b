/**
 * Frees the memory of a buffer at once, by a transfer to a closed port. V8 runs a full garbage collection for about each 16 MB of
 * buffers that are left to it, which takes a quarter of the CPU time of a process that receives much data.
 */

/** Smaller buffers cost less than their transfer: bytes. */
const minBytes = 32 * 1024;

let closed: InstanceType<typeof MessageChannel>["port1"] | undefined;

/** All views of the buffer are empty afterwards. */
export function freeBuffer({ buffer }: Uint8Array): void {
  if (buffer.byteLength < minBytes) return;
  if (closed === undefined) {
    closed = new MessageChannel().port1;
    closed.close();
  }
  closed.postMessage(undefined, [buffer as ArrayBuffer]);
}
