/** What the tours say is what their pools do. */
import { defaultSettings, Session } from "@hearsay/experiments/lab/index";
import { signedModel } from "@hearsay/experiments/lab/signed-model";
import { expect, test } from "vitest";
import { tours } from "./tours.ts";

/** The pools of a tour, each after its actions and the given time. */
function poolsOf(id: string, ms: number, watch: (session: Session) => void = () => {}): Session[] {
  const pools: Session[] = [];
  for (const { pool, actions = [] } of tours.find((tour) => tour.id === id)!.steps) {
    if (pool !== undefined) {
      pools.push(new Session({ ...defaultSettings, ...pool }, [], pool.signedClaims ? signedModel : undefined));
    }
    const session = pools.at(-1)!;
    for (const action of actions) {
      session.run(100);
      session.act(action);
      for (const end = session.now + ms; session.now < end; watch(session)) session.run(50);
    }
  }
  return pools;
}

const times = (session: Session) => session.story!.milestones;

test("an epidemic reaches all members, also with lost messages", () => {
  const [whole, lossy] = poolsOf("epidemic", 5000);
  expect(times(whole!).all).toBeLessThan(times(lossy!).all!);
});

test("ten times as many members take about three rounds more", () => {
  const rounds = poolsOf("rounds", 5000).map((session) => times(session).all! / session.settings.intervalMs);
  expect(rounds[0]).toBeLessThan(7);
  for (const i of [1, 2]) expect(Math.abs(rounds[i]! - rounds[i - 1]! - 3)).toBeLessThanOrEqual(1.5);
});

test("a death is suspected, declared, and known to all", () => {
  const [{ story }] = poolsOf("death", 20_000) as [Session];
  const { firstSuspects, firstKnows, all } = story!.milestones;
  expect(firstKnows! - firstSuspects!).toBeGreaterThan(2000);
  expect(all! - firstKnows!).toBeLessThan(1000);
});

test("a broken link causes suspicions only without indirect pings", () => {
  const [direct, indirect] = poolsOf("indirect", 30_000);
  expect(times(direct!).firstSuspects).toBeLessThan(15_000);
  expect(times(direct!).firstKnows).toBeUndefined();
  expect(times(indirect!).firstSuspects).toBeUndefined();
});

test("a paused member refutes, and Lifeguard prevents false deaths", () => {
  const most = new Map<Session, number>();
  const pools = poolsOf("refutation", 25_000, (session) =>
    most.set(session, Math.max(most.get(session) ?? 0, session.story!.points.at(-1)!.knows)),
  );
  expect(times(pools[0]!)).toMatchObject({ firstSuspects: expect.any(Number), clear: expect.any(Number) });
  const [paused, without, withLifeguard] = pools.map((session) => most.get(session)!);
  expect(paused).toBe(0);
  expect(without).toBeGreaterThan(5 * (withLifeguard! + 1));
});

test("a partition heals", () => {
  const [session] = poolsOf("partition", 60_000);
  expect(times(session!).clear).toBeLessThan(60_000);
});

test("without its master, a pool learns of no death; with SWIM it does", () => {
  const [central, swim] = poolsOf("master", 30_000);
  expect(times(central!).firstKnows).toBeUndefined();
  expect(times(swim!).all).toBeGreaterThan(0);
});

test("a false claim removes a healthy member for a moment, but not with signed claims", () => {
  const [believed, refused] = poolsOf("claims", 3000);
  expect(times(believed!)).toMatchObject({ half: expect.any(Number), clear: expect.any(Number) });
  expect(times(refused!).firstKnows).toBeUndefined();
  expect(refused!.story!.points.at(-1)!.suspects).toBe(0);
});
