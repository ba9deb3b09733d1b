/** The deadline of a leave, with and without `isolate`. */
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { at, Nodes, variants } from "../../packages/node/src/testing/variants.ts";

describe.each(variants)("$where", (variant) => {
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  test.skipIf(variant.missing)("a handler writes during the leave, and a warning names the endless one", async () => {
    const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => emit.mockRestore());
    const leaver = await nodes.start("leaver");
    const peer = await nodes.start("peer", { seeds: [at(leaver)] });
    await peer.ready();
    leaver.handle("endless", () => new Promise(() => {}));
    leaver.handle("write", async () => {
      void leaver.leave({ timeoutMs: 600_000 });
      await leaver.shared.set("key", "last");
    });
    peer.request("leaver", "endless").catch(() => {});
    await peer.request("leaver", "write");
    await leaver.leave({ timeoutMs: 1000 });
    await expect
      .poll(() => [peer.member("leaver")!.status, peer.shared.get("key")], { timeout: 10_000 })
      .toEqual(["left", "last"]);
    expect(emit.mock.calls.filter(([text]) => String(text).includes("1 running request handlers"))).toHaveLength(1);
  });
});
