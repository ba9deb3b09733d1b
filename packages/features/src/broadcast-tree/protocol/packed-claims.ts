/**
 * Alive messages in a short form: without the names of their fields, and with equal tags only once. When many members start together,
 * each announces the end of its start to all others, and these messages take a third of the bytes of memberlist's.
 *
 *     0xf7   claim   claim …
 *
 *     claim: name, text   incarnation, u32   address, u8 and bytes   port, u16   versions, u8 and bytes   meta
 *     meta:  0, u8   length, u16   bytes    new in this message
 *            n, u8                          the n-th meta that was new in this message
 */
import { type Alive, equalBytes, type Member, MessageType, packedClaimsType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";

/** A packet holds fewer claims, unless the pool has raised its size. */
const maxMetas = 0xff;

type Claim = Pick<Member, "name" | "incarnation" | "addr" | "port" | "vsn" | "meta">;

/** Returns messages of at most `maxBytes`. A single claim may exceed that size. */
export function packClaims(claims: readonly Claim[], maxBytes: number): Uint8Array[] {
  const messages: FixedWriter[] = [];
  let metas: Uint8Array[] = [];
  let leftBytes = 0;
  for (const claim of claims) {
    let bytes = encodeClaim(claim, metas);
    if (bytes.length > leftBytes || metas.length > maxMetas) {
      messages.push(new FixedWriter(maxBytes).u8(packedClaimsType));
      metas = [];
      leftBytes = maxBytes - 1;
      bytes = encodeClaim(claim, metas);
    }
    messages.at(-1)!.bytes(bytes);
    leftBytes -= bytes.length;
  }
  return messages.map((message) => message.finish());
}

/** Adds a new meta to `metas`. */
function encodeClaim({ name, incarnation, addr, port, vsn, meta }: Claim, metas: Uint8Array[]): Uint8Array {
  const writer = new FixedWriter().text(name).u32(incarnation).block("u8", addr).u16(port).block("u8", vsn);
  const number = metas.findIndex((known) => equalBytes(known, meta)) + 1;
  if (number > 0) return writer.u8(number).finish();
  metas.push(meta);
  return writer.u8(0).block("u16", meta).finish();
}

/** Undefined: the message is malformed. The claims borrow its bytes. */
export function unpackClaims(message: Uint8Array): Alive[] | undefined {
  const reader = new FixedReader(message, 1);
  const metas: Uint8Array[] = [];
  const claims: Alive[] = [];
  while (reader.remaining > 0) {
    const node = reader.name();
    const incarnation = reader.u32();
    const addr = reader.block("u8");
    const port = reader.u16();
    const vsn = reader.block("u8");
    const number = reader.u8() || metas.push(reader.block("u16"));
    reader.check(number <= metas.length);
    claims.push({ type: MessageType.alive, node, incarnation, addr, port, vsn, meta: metas[number - 1] ?? null });
  }
  return reader.ok ? claims : undefined;
}
