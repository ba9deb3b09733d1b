/** Measures the planner's memory for each member, with one whole node that learns a long member list from bytes. */
import { MemberState, MessageType, type StreamMessage, withProcessId } from "@hearsay/core";
import { encodeTags, type Tags } from "@hearsay/serf";
import { memberBytes } from "@hearsay/sim/plan/memory";
import type { ExtendedPool } from "@hearsay/sim/pools/extended-pool";
import { createCodec } from "@hearsay/wire";
import { expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { memoryInUse } from "./memory-in-use.ts";

const codec = createCodec({ compression: false });

/** Each tag takes 20 bytes, and differs between members. */
function tagsOf(member: number, metaBytes: number): Tags {
  const value = String(member).padStart(14, "v");
  return Object.fromEntries(Array.from({ length: metaBytes / 20 }, (_, i) => [`tag${i}`, value]));
}

function listOf(members: number, nameBytes: number, metaBytes: number, reservedTags: Tags): StreamMessage {
  const nodes = Array.from({ length: members }, (_, i) => ({
    name: String(i).padStart(nameBytes, "n"),
    addr: Uint8Array.of(10, 200, i >> 8, i & 255),
    port: 7946,
    meta: encodeTags({ ...tagsOf(i, metaBytes), ...reservedTags }),
    incarnation: 1,
    state: MemberState.alive,
    vsn: withProcessId(Uint8Array.of(1, 5, 2, 2, 5, 5), i),
  }));
  const list = { type: MessageType.pushPull, join: true, nodes, userState: new Uint8Array(0) };
  const reader = codec.streamReader(true);
  const message = reader.push(codec.encodeStream(list, true)) ?? reader.end();
  if (!("type" in message)) throw new Error(message.error);
  return message;
}

test.each([
  [12, 0],
  [12, 200],
  [40, 0],
])("names of %d bytes, %d bytes of meta", async (nameBytes, metaBytes) => {
  // The listed members do not exist, so the node must not probe them.
  await using pool = await createTestPool({ nodes: [{ config: { probeIntervalMs: 3_600_000 }, crashGraceMs: 0 }] });
  const { world } = pool as unknown as ExtendedPool;
  const node = pool.nodes[0]!;
  const memoryWith = async (members: number) => {
    // The last decoded message stays in memory, so a short list follows.
    for (const length of [members, 1]) {
      const list = listOf(length, nameBytes, metaBytes, node.local().reservedTags);
      const from = { address: "10.200.0.0", port: 50_000 };
      world.act(world.nodes[0]!, (machine, now) => machine.handleStreamRequest(from, list, now));
    }
    await pool.advance("10s");
    expect(node.stats()).toMatchObject({ alive: members + 1, memberQueue: 0 });
    return memoryInUse();
  };
  const before = await memoryWith(2000);
  const measured = ((await memoryWith(10_000)) - before) / 8000;
  const constant = memberBytes({ nameBytes, metaBytes });
  expect(measured).toBeGreaterThan(0.8 * constant);
  expect(measured).toBeLessThan(1.2 * constant);
});
