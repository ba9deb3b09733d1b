/**
 * Objects that the nodes of one thread share to save memory: codecs without keys, name tables, and member records. Otherwise a
 * hundred nodes of one pool would keep a hundred copies.
 */

import { randomBytes } from "node:crypto";
import { type Member, Rng } from "@hearsay/core";
import { NameTable } from "@hearsay/serf";
import { Keyring, MemberlistCodec, type MemberlistCodecOptions } from "@hearsay/wire";
import type { PoolSettings } from "../api/settings.ts";
import { nodeCipher, randomNonces } from "../keys/cipher.ts";

/** Additional space in a packet for a single message that exceeds the packet size but is still sent. */
const OVERSIZE_BYTES = 4096;
/**
 * Largest size of the names, keys and headers around a message. The memberlist layer allows 900 bytes, and the encryption
 * overhead.
 */
const FRAMING_BYTES = 1024;
const MAX_DATAGRAM_BYTES = 65_507;
const MAX_CODECS = 16;
/**
 * Nodes that share a name table. A table does not learn that a node has closed; after this many nodes a new table is begun, and
 * the old one is garbage collected with its nodes.
 */
const NODES_PER_TABLE = 1024;
/** Largest number of shared member records. Then the map is cleared. */
const MAX_SEEN = 16_384;

const codecs = new Map<string, MemberlistCodec>();
let names = new NameTable();
let nodesOfTable = 0;
const seen = new Map<string, Member>();

/**
 * Undefined without keys: such a node never encrypts.
 * @param now the clock for `Keyring.retired`
 */
export function keyringOf(keys: readonly Uint8Array[], now?: () => number): Keyring | undefined {
  return keys.length > 0 ? new Keyring(keys, now) : undefined;
}

/** Whether a node encrypts all messages and accepts no others. */
export function isEncrypted(settings: PoolSettings, keyring: Keyring | undefined): boolean {
  return keyring !== undefined && settings.verifyIncoming && settings.verifyOutgoing;
}

/**
 * @param keyring the keyring that the codec uses; changes take effect with the next packet
 * @param largestBytes size of the largest message that must fit a packet, if it exceeds the usual one
 */
export function codecFor(settings: PoolSettings, keyring: Keyring | undefined, largestBytes = 0): MemberlistCodec {
  const oversize = Math.max(OVERSIZE_BYTES, largestBytes + FRAMING_BYTES - settings.config.maxPacketBytes);
  const options: MemberlistCodecOptions = {
    label: settings.label,
    compression: settings.compression,
    maxPacketBytes: Math.min(settings.config.maxPacketBytes + oversize, MAX_DATAGRAM_BYTES),
  };
  if (keyring) {
    return new MemberlistCodec({
      ...options,
      keyring,
      cipherFactory: nodeCipher,
      nonceSource: randomNonces(),
      verifyIncoming: settings.verifyIncoming,
      verifyOutgoing: settings.verifyOutgoing,
    });
  }
  const key = JSON.stringify(options);
  let codec = codecs.get(key);
  if (!codec) {
    if (codecs.size >= MAX_CODECS) codecs.clear();
    codec = new MemberlistCodec(options);
    codecs.set(key, codec);
  }
  return codec;
}

export function sharedNames(): NameTable {
  if (nodesOfTable++ >= NODES_PER_TABLE) {
    nodesOfTable = 1;
    names = new NameTable();
  }
  return names;
}

/** The latest record of each member that a node of this thread has received. */
export const seenMembers = {
  get: (name: string) => seen.get(name),
  set(name: string, member: Member) {
    if (seen.size >= MAX_SEEN) seen.clear();
    return seen.set(name, member);
  },
};

/** A random generator with an unpredictable seed, because outsiders must not guess sequence numbers. */
export function freshRng(): Rng {
  return new Rng(Number(randomBytes(8).readBigUInt64BE() >> 11n));
}
