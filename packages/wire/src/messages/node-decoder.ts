/**
 * Decodes the node list of a push/pull. As in a packet, the bytes of an entry are views: a caller copies those that it keeps.
 * Consecutive entries with equal versions or meta share one view, so a caller must not change these bytes.
 *
 * An invalid entry is left out, and the reason goes to `refusals`. The rest of the list is still used: peers that accept such
 * an entry pass it on for ever, and no exchange with them would ever succeed. Only 1 to 5 version bytes refuse the whole list,
 * because then the sender itself is faulty.
 */

import { type DropReason, MemberState, namedVersionBytes, type PushPullNode, versionBytes } from "@hearsay/core";
import { viewOf } from "../bytes/byte-views.ts";
import { readUtf8 } from "../bytes/utf8.ts";
import { maxMetaBytes, maxNameBytes } from "../checks/limits.ts";
import { isAddress } from "../checks/strictness.ts";
import { Constant, key, keyBytes } from "../msgpack/constant.ts";
import { Reader } from "../msgpack/msgpack-reader.ts";
import { MessageCursor, nilBlob } from "./message-cursor.ts";

export class NodeDecoder {
  /** Offset after the list. */
  end = 0;
  /** The reason for each entry that was left out. */
  refusals: DropReason[] = [];
  /** Number of entries that did not have the form that Go encodes. */
  tolerated = 0;

  private readonly cursor = new MessageCursor();
  private readonly reader = new Reader();
  private refusal: DropReason | undefined;
  private meta: Uint8Array | null = null;
  private vsn: Uint8Array | null = null;

  /** Decodes `count` entries from `bytes[start..end)`. Returns the reason if the whole list is refused. */
  decode(bytes: Uint8Array, start: number, end: number, count: number): PushPullNode[] | DropReason {
    const nodes: PushPullNode[] = [];
    this.refusals = [];
    this.meta = null;
    this.vsn = null;
    this.tolerated = 0;
    this.end = start;
    this.cursor.attach(bytes);
    for (let i = 0; i < count; i++) {
      this.refusal = undefined;
      let node: PushPullNode | DropReason | undefined = this.quickNode(bytes, this.end, end);
      if (node !== undefined) {
        // `quickNode` has checked all fields.
        nodes.push(node);
        continue;
      }
      this.tolerated++;
      node = this.tolerantNode(bytes, this.end, end);
      if (typeof node === "string") return node;
      const vsnLength = node.vsn?.length ?? 0;
      if (vsnLength > 0 && vsnLength < versionBytes) return "version-vector";
      const refusal = this.refusal ?? checkNode(node);
      if (refusal === undefined) nodes.push(node);
      else this.refusals.push(refusal);
    }
    return nodes;
  }

  private quickNode(bytes: Uint8Array, start: number, end: number): PushPullNode | undefined {
    const { cursor } = this;
    cursor.reset(bytes, start, end);
    if (!cursor.key(nodeHead)) return undefined;
    let length = cursor.blob();
    // Other lengths are left to `tolerantNode`.
    if (length !== 4 && length !== 16) return undefined;
    const addrAt = cursor.at;
    cursor.at += length;
    const addrEnd = cursor.at;
    if (!cursor.key(keyIncarnation)) return undefined;
    const incarnation = cursor.uint();
    if (incarnation < 0) return undefined;
    let metaLength = nilBlob;
    let metaAt = 0;
    // Frequent neighbours are compared as one constant, here and below, because a list has hundreds of entries.
    if (!cursor.key(noMetaName)) {
      if (!cursor.key(keyMeta)) return undefined;
      metaLength = cursor.blob();
      if (metaLength < nilBlob || metaLength > maxMetaBytes) return undefined;
      metaAt = cursor.at;
      if (metaLength > 0) cursor.at += metaLength;
      if (!cursor.key(keyName)) return undefined;
    }
    length = cursor.blob();
    if (length <= 0 || length > maxNameBytes) return undefined;
    const nameAt = cursor.at;
    cursor.at += length;
    const nameEnd = cursor.at;
    if (!cursor.key(keyPort)) return undefined;
    const port = cursor.uint();
    if (port < 0 || port > 0xffff) return undefined;
    let state = 0;
    if (!cursor.key(aliveVsn)) {
      if (!cursor.key(keyState)) return undefined;
      state = cursor.uint();
      if (state < 0 || !cursor.key(keyVsn)) return undefined;
    }
    const vsnBytes = cursor.blob();
    if (vsnBytes !== versionBytes && vsnBytes !== namedVersionBytes) return undefined;
    const vsnAt = cursor.at;
    const name = readUtf8(bytes, nameAt, nameEnd);
    if (name === undefined) return undefined;
    this.end = vsnAt + vsnBytes;
    return {
      name,
      addr: viewOf(bytes, addrAt, addrEnd),
      port,
      meta: metaLength === nilBlob ? null : (this.meta = shared(this.meta, bytes, metaAt, metaAt + metaLength)),
      incarnation,
      state,
      vsn: (this.vsn = shared(this.vsn, bytes, vsnAt, vsnAt + vsnBytes)),
    };
  }

  private tolerantNode(bytes: Uint8Array, start: number, end: number): PushPullNode | DropReason {
    const reader = this.reader.reset(bytes, start, end);
    const node: PushPullNode = { name: "", addr: null, port: 0, meta: null, incarnation: 0, state: 0, vsn: null };
    let nameLength = 0;
    reader.struct(nodeFields, (field) => {
      if (field === 0) {
        nameLength = Math.max(0, reader.blobHead());
        const nameAt = reader.offset;
        reader.offset += nameLength;
        node.name = nameLength > maxNameBytes ? "" : (readUtf8(bytes, nameAt, reader.offset) ?? "");
      } else if (field === 1) node.addr = reader.blobView();
      else if (field === 2) node.port = reader.uint(0xffff);
      else if (field === 3) node.meta = reader.blobView();
      else if (field === 4) node.incarnation = reader.uint(0xffff_ffff);
      else if (field === 5) node.state = reader.int(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
      else node.vsn = reader.blobView();
    });
    if (reader.failure !== undefined) return reader.failure;
    this.end = reader.offset;
    if (nameLength > maxNameBytes) this.refusal = "name-too-long";
    if (node.addr !== null && !isAddress(node.addr)) node.addr = null;
    if (node.vsn !== null && node.vsn.length !== namedVersionBytes) node.vsn = node.vsn.subarray(0, versionBytes);
    if (node.vsn?.length === 0) node.vsn = null;
    return node;
  }
}

function checkNode(node: PushPullNode): DropReason | undefined {
  if (node.name === "") return "name-invalid";
  if (node.meta !== null && node.meta.length > maxMetaBytes) return "meta-too-long";
  // The other states say something about a name only, so their address is not used.
  if (node.state === MemberState.alive && node.addr === null) return "address-length";
  return undefined;
}

function shared(last: Uint8Array | null, bytes: Uint8Array, start: number, end: number): Uint8Array {
  if (last === null || last.length !== end - start) return viewOf(bytes, start, end);
  for (let i = 0; i < last.length; i++) if (last[i] !== bytes[start + i]) return viewOf(bytes, start, end);
  return last;
}

/** In declaration order (memberlist net.go pushNodeState), which the array form uses. */
const nodeFields = ["Name", "Addr", "Port", "Meta", "Incarnation", "State", "Vsn"] as const;

const nodeHead = key("Addr", 0x87);
const keyIncarnation = key("Incarnation");
const keyMeta = key("Meta");
const keyName = key("Name");
const keyPort = key("Port");
const keyState = key("State");
const keyVsn = key("Vsn");
const noMetaName = new Constant([...keyBytes("Meta"), 0xc0, ...keyBytes("Name")]);
const aliveVsn = new Constant([...keyBytes("State"), MemberState.alive, ...keyBytes("Vsn")]);
