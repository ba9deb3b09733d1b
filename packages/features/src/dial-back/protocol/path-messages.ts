/**
 * The messages that test the TCP path between members. Numbers are big-endian, and a name follows its length of one byte.
 *
 *     0xf6 0   name   u16  padding  echo, on a stream. The member with this name replies with the same bytes
 *     0xf6 1   id u32   name        question, in a packet and on a stream: send an echo to the asker, and one to this partner
 *     0xf6 2   id u32   finding u8  answer, over the question's transport
 *     0xf6 3                        notice, in a packet: the sender's connections to the receiver make no progress
 */
import { pathMessageType } from "@hearsay/core";
import { FixedReader, FixedWriter } from "@hearsay/wire";

const maxPaddingBytes = 16 * 1024;

export const PathKind = { echo: 0, question: 1, answer: 2, notice: 3 } as const;

/** The results of a witness. A witness that is the partner itself counts as reaching the partner. */
const findings = ["reaches-asker", "reaches-only-partner", "reaches-neither"] as const;
export type Finding = (typeof findings)[number];

export type PathMessage =
  | { readonly kind: typeof PathKind.echo; readonly to: string; readonly padding: Uint8Array }
  | { readonly kind: typeof PathKind.question; readonly id: number; readonly partner: string }
  | { readonly kind: typeof PathKind.answer; readonly id: number; readonly finding: Finding }
  | { readonly kind: typeof PathKind.notice };

export function encodePath(message: PathMessage): Uint8Array {
  const writer = new FixedWriter().u8(pathMessageType).u8(message.kind);
  if (message.kind === PathKind.echo) writer.text(message.to).block("u16", message.padding);
  else if (message.kind === PathKind.question) writer.u32(message.id).text(message.partner);
  else if (message.kind === PathKind.answer) writer.u32(message.id).u8(findings.indexOf(message.finding));
  return writer.finish();
}

/** Undefined if the message is malformed. The padding is borrowed. */
export function decodePath(body: Uint8Array): PathMessage | undefined {
  const reader = new FixedReader(body);
  reader.check(reader.u8() === pathMessageType);
  const message = read(reader);
  return reader.ok ? message : undefined;
}

function read(reader: FixedReader): PathMessage | undefined {
  const kind = reader.u8();
  switch (kind) {
    case PathKind.echo:
      return { kind, to: reader.name(), padding: reader.block("u16", maxPaddingBytes) };
    case PathKind.question:
      return { kind, id: reader.u32(), partner: reader.name() };
    case PathKind.answer: {
      const id = reader.u32();
      const finding = findings[reader.u8()];
      return finding && { kind, id, finding };
    }
    case PathKind.notice:
      return { kind };
    default:
      return undefined;
  }
}
