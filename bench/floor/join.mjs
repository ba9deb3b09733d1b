// @ts-check
/**
 * The floor of a join's cost: a bare Node.js process that fetches a member list, and stores each member with its tags. It validates
 * nothing, and has no protocol, events, log or snapshot. Only the LZW decoder is Hearsay's. It takes the commands `join` and `aliveCount`
 * of `crowd/program.mjs`.
 */
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { ByteBuffer } from "../../packages/wire/dist/bytes/byte-buffer.js";
import { LzwDecoder } from "../../packages/wire/dist/compression/lzw-decoder.js";

const MAX_LIST_BYTES = 2 ** 26;
const emptyPushPull = Buffer.from("\x06\x83\xa4Join\xc3\xa5Nodes\x00\xacUserStateLen\x00", "latin1");
/** By MessagePack's format byte: the width of the number or length that follows. */
const widths = new Map([
  [0xcc, 1],
  [0xcd, 2],
  [0xce, 4],
  [0xd1, 2],
  [0xd2, 4],
  [0xda, 2],
  [0xdb, 4],
]);

/** Reads MessagePack of a known layout from a Latin-1 string, whose first byte is a message type. */
class Reader {
  #text;
  #at = 1;

  /** @param {string} text */
  constructor(text) {
    this.#text = text;
  }

  /** Reads a number, or the length of a map or string. */
  number() {
    const format = this.#text.charCodeAt(this.#at++);
    if (format < 0x80) return format;
    if (format < 0xa0) return format - 0x80;
    if (format < 0xc0) return format - 0xa0;
    let value = 0;
    for (let left = widths.get(format) ?? 0; left > 0; left--) value = value * 256 + this.#text.charCodeAt(this.#at++);
    return value;
  }

  string() {
    const length = this.number();
    this.#at += length;
    return this.#text.slice(this.#at - length, this.#at);
  }

  /** Skips the header of a map. */
  map() {
    this.number();
    return this;
  }

  /** Skips the name of a field. @param {string} name */
  field(name) {
    this.#at += 1 + name.length;
    return this;
  }
}

/** @param {Buffer} reply */
function decompress(reply) {
  const reader = new Reader(reply.toString("latin1"));
  reader.map().field("Algo").number();
  const start = reply.length - reader.field("Buf").number();
  const plain = new ByteBuffer();
  new LzwDecoder().decode(reply, start, reply.length, plain, MAX_LIST_BYTES);
  return Buffer.from(plain.bytes.buffer, 0, plain.length).toString("latin1");
}

/** @param {Reader} reader */
function readTags(reader) {
  /** @type {Record<string, string>} */
  const tags = {};
  for (let left = reader.number(); left > 0; left--) tags[reader.string()] = reader.string();
  return tags;
}

/** @param {Reader} reader */
function readMember(reader) {
  return {
    addr: reader.map().field("Addr").string(),
    incarnation: reader.field("Incarnation").number(),
    tags: readTags(new Reader(reader.field("Meta").string())),
    name: reader.field("Name").string(),
    port: reader.field("Port").number(),
    state: reader.field("State").number(),
    vsn: reader.field("Vsn").string(),
  };
}

/** @type {Map<string, ReturnType<typeof readMember>>} */
const peers = new Map();

/** @param {string} seed */
async function join(seed) {
  const [host, port] = seed.split(":");
  const socket = connect(Number(port), host);
  socket.write(emptyPushPull);
  const reader = new Reader(decompress(await buffer(socket)));
  reader.map().field("Join").number();
  const count = reader.field("Nodes").number();
  reader.field("UserStateLen").number();
  for (let i = 0; i < count; i++) {
    const member = readMember(reader);
    peers.set(member.name, member);
  }
}

process.on("message", async (/** @type {[string, string]} */ [command, seed]) => {
  if (command === "join") await join(seed);
  process.send?.(peers.size + 1);
});
process.on("disconnect", () => process.exit());
process.send?.(0);
