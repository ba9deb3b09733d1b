/** The limits of a decoded message that its receiver relies on. */
import type { PacketMessage, PushPullNode, StreamMessage } from "@hearsay/core";
import { limits } from "@hearsay/wire";
import { Violation } from "./fuzzer.ts";

/** Throws a Violation. */
export function checkMessage(message: PacketMessage | StreamMessage): void {
  const fields = message as object as Partial<Record<string, unknown>>;
  for (const field of ["seqNo", "incarnation"]) if (field in fields) checkInteger(field, fields[field], 0xffff_ffff);
  for (const field of ["port", "sourcePort"]) if (field in fields) checkInteger(field, fields[field], 0xffff);
  for (const field of ["node", "from", "sourceNode"]) if (field in fields) checkName(fields[field], true);
  if (message.type === 0 && message.sourceAddr) checkAddress(message.sourceAddr);
  if (message.type === 1) checkAddress(message.target);
  if (message.type === 4) {
    checkName(message.node, false);
    checkAddress(message.addr);
    checkMember(message);
  }
  for (const node of message.type === 6 ? message.nodes : []) checkNode(node);
}

function checkNode(node: PushPullNode): void {
  checkName(node.name, false);
  if (node.addr !== null || node.state === 0) checkAddress(node.addr);
  checkInteger("incarnation", node.incarnation, 0xffff_ffff);
  checkInteger("port", node.port, 0xffff);
  checkMember(node);
}

function checkMember({ meta, vsn }: Pick<PushPullNode, "meta" | "vsn">): void {
  if (meta !== null && meta.length > limits.maxMetaBytes) throw new Violation("meta is too long");
  if (vsn !== null && vsn.length !== 6 && vsn.length !== 10)
    throw new Violation("versions of other than six bytes, or ten with a process id");
}

function checkName(name: unknown, mayBeEmpty: boolean): void {
  const bytes = Buffer.byteLength(String(name));
  if (bytes > limits.maxNameBytes || (bytes === 0 && !mayBeEmpty)) throw new Violation(`a name of ${bytes} bytes`);
}

function checkAddress(addr: Uint8Array | null): void {
  if (addr?.length !== 4 && addr?.length !== 16) throw new Violation("not an address");
}

function checkInteger(field: string, value: unknown, max: number): void {
  if (!Number.isInteger(value) || (value as number) < 0 || (value as number) > max)
    throw new Violation(`${field} is ${value}`);
}
