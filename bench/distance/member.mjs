// @ts-check
/** The process of one member. It runs the commands that `remote-member.mjs` sends, which do not travel over the network. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { createNode } from "../../dist/index.js";

/** @type {Awaited<ReturnType<typeof createNode>>} */
let node;
const plainPort = 9000;

export const commands = {
  /** Confirms that the process has loaded the library. */
  ping() {},

  /** @param {string} address is also the member's name
   *  @param {string[]} seeds */
  async start(address, seeds) {
    // Random values do not compress.
    node = await createNode({
      name: address,
      bind: `${address}:7946`,
      seeds,
      keys: [Buffer.alloc(32, 7)],
      compression: false,
    });
    await node.ready();
  },

  /** @param {string} prefix
   *  @param {number} count
   *  @param {number} valueBytes */
  async write(prefix, count, valueBytes) {
    for (let i = 0; i < count; i++) await node.shared.set(`${prefix}/${i}`, randomBytes(valueBytes));
  },

  count: () => node.shared.count(),

  /** In the order of the members' names. */
  statuses: () =>
    node
      .members()
      .toSorted((a, b) => a.name.localeCompare(b.name))
      .map(({ status }) => status),

  leave: (/** @type {number} */ timeoutMs) => node.leave({ timeoutMs }),

  /** Sends this many bytes on each plain TCP connection.
   *  @param {string} address
   *  @param {number} bytes */
  async servePlain(address, bytes) {
    await once(createServer((socket) => socket.end(Buffer.alloc(bytes))).listen(plainPort, address), "listening");
  },

  async fetchPlain(/** @type {string} */ address) {
    await once(connect(plainPort, address).resume(), "end");
  },
};

// A failed command ends the process with its error.
process.on("message", async (/** @type {{ name: keyof typeof commands, args: unknown[] }} */ { name, args }) => {
  process.send?.({ result: await Reflect.apply(commands[name], undefined, args) });
});
process.on("disconnect", () => process.exit());
