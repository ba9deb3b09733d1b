/** Surveys in a simulated pool, and their messages. */
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { SerfOptions } from "@hearsay/serf";
import { PoolOfSerfs } from "@hearsay/sim/pools/serf-pool";
import fc from "fast-check";
import { expect, test } from "vitest";
import { decodePath, encodePath, PathKind, type PathMessage } from "./path-messages.ts";
import { type SurveyEvent, Witnesses } from "./witnesses.ts";

class Pool extends PoolOfSerfs<ExtendedSerf, { type: string }> {
  protected make({ extensions: _, ...options }: SerfOptions) {
    return new ExtendedSerf(options, [() => ({ letters: () => "sca" }), (scope) => new Witnesses(scope)]);
  }
}

const cases = [
  { when: "all ports are open", closed: [], stalled: [], reaching: 3, failing: 0, united: 0 },
  { when: "the asker's port is closed", closed: [0], stalled: [], reaching: 0, failing: 3, united: 3 },
  { when: "all ports are closed", closed: [0, 1, 2, 3], stalled: [], reaching: 0, failing: 3, united: 1 },
  { when: "the asker stalls until the echoes time out", closed: [], stalled: [0], reaching: 0, failing: 0, united: 0 },
];

test.each(cases)("a survey counts its witnesses when $when", ({ when: _, closed, stalled, ...expected }) => {
  const pool = new Pool({ seed: 1 });
  const { world } = pool;
  for (const name of "abcd") pool.add({ name });
  for (const node of pool.nodes.slice(1)) pool.join(node, pool.nodes[0]!);
  world.run(3000);
  const surveys: unknown[] = [];
  world.onEvent = (_, event) => void (event.type === "survey" && surveys.push((event as SurveyEvent).survey));
  for (const i of closed) world.resetStreams(pool.nodes[i]!, "into");
  world.act(pool.nodes[0]!, ({ scope }, now) => scope.run(now, () => scope.get(Witnesses).survey(1, [..."bcd"], now)));
  for (const i of stalled) world.stall(pool.nodes[i]!, 4500);
  world.run(11_000);
  expect(surveys).toEqual([expected]);
});

test("an echo that the news of a restart has aborted is no failure", () => {
  const pool = new Pool({ seed: 1 });
  for (const name of "ab") pool.add({ name });
  pool.join(pool.nodes[1]!, pool.nodes[0]!);
  pool.world.run(3000);
  const results: string[] = [];
  pool.world.act(pool.nodes[0]!, ({ scope }, now) =>
    scope.run(now, () => {
      scope.get(Witnesses).echoes.send("b", (result) => results.push(result));
      scope.endProcess("b");
    }),
  );
  pool.world.run(11_000);
  expect(results).toEqual(["unknown"]);
});

test("messages are decoded as they were encoded, and no bytes make the decoder throw", () => {
  const messages: PathMessage[] = [
    { kind: PathKind.echo, to: "bücher", padding: new Uint8Array(2000) },
    { kind: PathKind.question, id: 2 ** 32 - 1, partner: "x".repeat(255) },
    { kind: PathKind.answer, id: 1, finding: "reaches-neither" },
    { kind: PathKind.notice },
  ];
  for (const message of messages) {
    const bytes = encodePath(message);
    expect([decodePath(bytes), decodePath(bytes.subarray(0, -1))]).toEqual([message, undefined]);
    fc.assert(fc.property(fc.uint8Array(), (rest) => void decodePath(Uint8Array.of(bytes[0]!, message.kind, ...rest))));
  }
  expect(decodePath(encodePath(messages[2]!).with(-1, 3))).toBeUndefined();
});
