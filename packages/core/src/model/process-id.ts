/**
 * Process ids in claims. Incarnations begin anew with each process, so they cannot tell a member's processes apart. The id, an int32,
 * follows the six version bytes of alive messages and of list entries. memberlist ignores these bytes: it passes them on in gossip, and
 * omits them from its lists. So any claim may lack the id.
 */

export const versionBytes = 6;
export const namedVersionBytes = versionBytes + 4;

export function processIdIn(vsn: Uint8Array | null | undefined): number | undefined {
  return vsn?.length === namedVersionBytes ? (vsn[6]! << 24) | (vsn[7]! << 16) | (vsn[8]! << 8) | vsn[9]! : undefined;
}

/** The version bytes with this id, or without any. */
export function withProcessId(vsn: Uint8Array, id: number | undefined): Uint8Array {
  const versions = vsn.subarray(0, versionBytes);
  return id === undefined ? versions : Uint8Array.of(...versions, id >> 24, id >> 16, id >> 8, id);
}

/** Whether both ids are known, and differ. */
export function isOtherProcess(vsn: Uint8Array | undefined, id: number | undefined): boolean {
  return id !== undefined && id !== (processIdIn(vsn) ?? id);
}
