/** A node names a shortage of file descriptors. */

import { Socket } from "node:net";
import { createNode } from "hearsay/node";
import { expect, test, vi } from "vitest";
import { closedAddress } from "../../../../tests/loopback.ts";

test.each([
  ["EMFILE", true],
  ["ENFILE", true],
  ["EHOSTUNREACH", false],
])("a dial that fails with %s; the warnings name the limit of open files: %s", async (code, isNamed) => {
  const seeds = [await closedAddress()];
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  using _ = vi.spyOn(Socket.prototype, "connect").mockImplementation(function (this: Socket) {
    return this.destroy(Object.assign(new Error("connect"), { code }));
  });
  const node = await createNode({ name: code, bind: "127.0.0.1:0", seeds });
  await node.join(seeds);
  await node.close();
  const naming = warn.mock.calls.filter(([text]) => String(text).includes("ulimit -n")).map(([, options]) => options);
  expect(naming).toMatchObject(isNamed ? [{ code: "HEARSAY_NO_DESCRIPTORS" }, { code: "HEARSAY_NEVER_JOINED" }] : []);
});
