/** A node whose identity is refused says so at once, and does not blame the network. Time is virtual. */

import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";

const enforce = { signedClaims: "enforce" } as const;
const closed = { ...enforce, listedMembersOnly: true, unsignedMembers: ["legacy"] };

test.each([
  ["is not listed", enforce, "memberKeys"],
  ["does not sign", {}, "signedClaims"],
])("a program without a logger that %s gets a process warning", async (_, options, remedy) => {
  using emitted = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await using pool = await createTestPool({ nodes: [closed] });
  const node = await pool.add(options);
  const warning = [expect.stringContaining(remedy), { type: "HearsayWarning", code: "HEARSAY_HEALTH" }];
  for (const [duration, warnings] of [
    ["2s", [warning]],
    ["90s", [warning, warning]],
  ] as const) {
    await pool.advance(duration);
    expect(emitted.mock.calls).toEqual(warnings);
    expect(node.health()).toMatchObject({ ready: false, reasons: [{ code: "refused" }] });
  }
});

test("a logger receives only warnings about the refusal", async () => {
  using emitted = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await using pool = await createTestPool({ nodes: [closed] });
  const codes = new Set<unknown>();
  const warn = ({ code, condition }: { code?: string; condition?: string }) => void codes.add(code ?? condition);
  await pool.add({ ...enforce, logger: { trace() {}, debug() {}, info() {}, warn, error() {} } });
  await pool.advance("90s");
  expect([[...codes], emitted.mock.calls]).toEqual([["refused"], []]);
});
