/** A full shared map names the setting that makes room. */

import { createTestPool } from "hearsay/testing";
import { expect, it } from "vitest";

const logger = { trace() {}, debug() {}, info() {}, warn() {}, error() {} };

it.each([
  { setting: "maxSharedKeys", remedy: 100, deletes: false, bytes: 1 },
  { setting: "maxSharedBytes", remedy: 10_000_000, deletes: false, bytes: 60_000 },
  { setting: "tombstoneGraceMs", remedy: 10_000, deletes: true, bytes: 1 },
])("a full shared map names $setting, which cures it", async ({ setting, remedy, deletes, bytes }) => {
  async function fill(changed: object): Promise<void> {
    const state = { maxSharedKeys: 20, maxSharedBytes: 1_000_000, ...changed };
    await using pool = await createTestPool({ nodes: [{ state, logger }] });
    const { shared } = pool.nodes[0]!;
    for (let i = 0; i < (bytes > 1 ? 20 : 60); i++) {
      await shared.set(`job/${i}`, new Uint8Array(bytes));
      if (deletes) await shared.delete(`job/${i}`);
      await pool.advance("1s");
    }
  }
  await expect(fill({})).rejects.toMatchObject({ code: "TOO_MANY_KEYS", message: expect.stringContaining(setting) });
  await fill({ [setting]: remedy });
});
