/** What the member list does with claims about protected members (`ClaimGuard`). */
import { describe, expect, it } from "vitest";
import type { ClaimGuard } from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

/** A node that knows three members, and protects `n2`. */
function guarded(verdict: ReturnType<ClaimGuard["judgeAlive"]> = "refused", hasLeft = false, isJudgedElsewhere = true) {
  let isOn = false;
  const solo = new Solo(
    {},
    {
      // By default, this node's own probes decide nothing.
      isJudgedElsewhere: () => isJudgedElsewhere,
      guard: {
        judgeAlive: ({ node }) => (isOn && node === "n2" ? verdict : "accepted"),
        believesLeave: () => hasLeft,
        isProtected: (name) => name === "n2" || name === "me",
      },
    },
  );
  for (const n of [2, 3, 4]) solo.meet(n);
  isOn = true;
  solo.forget();
  return solo;
}

/** Answers all pings to members from now on, except those to the silent ones. */
function answer(solo: Solo, silent: readonly string[] = []): void {
  for (const { to, messages } of solo.sent.splice(0)) {
    for (const ping of messages) {
      if (ping.type !== 0 || silent.includes(ping.node)) continue;
      solo.receive({ type: 2, seqNo: ping.seqNo, payload: null }, { address: to.split(":")[0]!, port: 7946 });
    }
  }
}

const stateOf = (solo: Solo) => solo.swim.member("n2")?.state;

describe("a protected member", () => {
  it.each([
    ["n3", "dead messages of others count as suspicions"],
    ["n2", "a leave without proof counts as a suspicion"],
  ])("%s: %s", (from) => {
    const solo = guarded();
    solo.receive({ type: 5, node: "n4", incarnation: 1, from: "n3" });
    expect(solo.swim.member("n4")?.state).toBe("dead");
    solo.receive({ type: 5, node: "n2", incarnation: 1, from });
    expect(stateOf(solo)).toBe("suspect");
    expect(solo.swim.why("n2").at(-1)).toMatchObject({ type: "suspected", from: from === "n2" ? "me" : from });
  });

  it("has left if the guard believes that", () => {
    const solo = guarded("refused", true);
    solo.receive({ type: 5, node: "n2", incarnation: 1, from: "n2" });
    expect(stateOf(solo)).toBe("left");
  });

  it("keeps its incarnation, whatever others claim", () => {
    const solo = guarded();
    for (const type of [3, 5] as const) solo.receive({ type, node: "n2", incarnation: 9, from: "n3" });
    expect(solo.swim.member("n2")).toMatchObject({ state: "alive", incarnation: 1 });
  });

  it("refutes claims about itself from before its restart", () => {
    const solo = guarded();
    for (const [type, incarnation] of [
      [3, 5],
      [5, 9],
    ] as const) {
      solo.receive({ type, node: "me", incarnation, from: "n3" });
      expect(solo.swim.local().incarnation).toBe(incarnation + 1);
    }
  });

  it("survives a false suspicion without a refutation, if it answers this node", () => {
    const solo = guarded();
    solo.receive({ type: 3, node: "n2", incarnation: 1, from: "n3" });
    for (let ms = 0; ms < 60_000; ms += 10) {
      solo.advance(10);
      answer(solo);
    }
    expect(stateOf(solo)).toBe("suspect");
    expect(solo.eventsOf("member-leave")).toEqual([]);
  });

  it("dies after another whole timeout and three pings if it is silent after it has answered", () => {
    const solo = guarded();
    solo.receive({ type: 3, node: "n2", incarnation: 1, from: "n3" });
    // The longest suspicion is 24 s. Late acks of earlier pings would show a lag.
    solo.advance(23_900);
    solo.forget();
    solo.advance(100);
    answer(solo);
    solo.advanceUntil(() => stateOf(solo) === "dead");
    expect(solo.now).toBeCloseTo(24_000 + 500 + 24_000 + 1500);
  });

  it("gets three pings of this node before it is dead, however many members suspect it", () => {
    const diesAt = (node: string) => {
      const solo = guarded();
      for (const from of ["x1", "x2", "x3"]) solo.receive({ type: 3, node, incarnation: 1, from });
      solo.advanceUntil(() => solo.swim.member(node)?.state === "dead");
      return solo.now;
    };
    // The pings follow each other after the probe timeout of 500 ms.
    expect(diesAt("n2") - diesAt("n3")).toBeCloseTo(1500);
  });

  it("gets no further pings if it has not answered a probe of this node, either", () => {
    const solo = guarded("refused", false, false);
    solo.advanceUntil(() => stateOf(solo) === "suspect");
    const probeFailedAt = solo.now;
    for (const from of ["x1", "x2", "x3"]) solo.receive({ type: 3, node: "n2", incarnation: 1, from });
    solo.advanceUntil(() => solo.swim.member("n2")?.state === "dead");
    // The shortest suspicion, without the 1.5 s for three pings.
    expect(solo.now - probeFailedAt).toBeCloseTo(4000);
  });

  it("takes a new address at once if it has proven the claim", () => {
    const moved = aliveOf(9, { node: "n2", incarnation: 2 });
    const solo = guarded("proven");
    solo.receive(moved);
    expect(solo.swim.member("n2")?.endpoint.address).toBe("127.0.0.9");
    const refusing = guarded();
    refusing.receive(moved);
    expect(refusing.swim.member("n2")?.endpoint.address).toBe("127.0.0.2");
    expect(refusing.eventsOf("conflict")).toEqual([]);
  });
});
