/** When a member is asked to prove itself, where, and what ends the questions. */
import { Rng } from "@hearsay/core";
import { beforeEach, describe, expect, test } from "vitest";
import { Challenges } from "./challenges.ts";

const at = (n: number) => ({ address: `10.0.0.${n}`, port: 7946 });
const alive = (incarnation: number) => ({ kind: "alive", incarnation }) as const;
const left = (incarnation: number) => ({ kind: "left", incarnation }) as const;
let now: number;
let log: string[];
let nonces: number;
let challenges: Challenges;
beforeEach(() => {
  [now, log, nonces] = [0, [], 0];
  challenges = new Challenges(
    () => Uint8Array.of(1, ++nonces),
    (to, name, nonce) => log.push(`${now} ${name} ${to.address} ${nonce.at(-1)}`),
    (name) => log.push(`${now} ${name} is silent`),
  );
});

function run(end: number): void {
  for (let i = 0; i < 99 && challenges.nextDeadline() <= end; i++)
    challenges.handleTimeout((now = challenges.nextDeadline()));
  now = end;
}

test("a member is asked four times within four seconds, and given up after five", () => {
  challenges.start("a", at(1), alive(1), 0, undefined, 1000);
  run(60_000);
  const questions = [1000, 1250, 2000, 4000].map((time) => `${time} a 10.0.0.1 1`);
  expect(log).toEqual([...questions, "6000 a is silent"]);
  expect(challenges.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  challenges.start("a", at(1), alive(1), 500, undefined, 60_000);
  expect(challenges.nextDeadline()).toBe(60_500);
});

test("each further address of a claim is asked at once, and the latest four again", () => {
  challenges.start("a", at(1), alive(1), 100, "x", 0);
  challenges.start("a", at(2), alive(1), 100, "x", 0);
  expect(log).toEqual([]);
  run(100);
  expect(log.splice(0)).toEqual(["100 a 10.0.0.1 1", "100 a 10.0.0.2 1"]);
  for (const n of [2, 3, 4, 5, 5]) challenges.start("a", at(n), alive(1), 100, "x", now);
  expect(log.splice(0)).toEqual([3, 4, 5].map((n) => `100 a 10.0.0.${n} 1`));
  run(350);
  expect(log).toEqual([2, 3, 4, 5].map((n) => `350 a 10.0.0.${n} 1`));
});

test("an answer has to repeat the number of the question, and proves the latest claim", () => {
  challenges.start("a", at(1), alive(1), 0, "x", 0);
  challenges.start("a", at(1), alive(5), 0, "x", 0);
  challenges.start("a", at(1), alive(3), 0, "x", 0);
  const wanted = (name: string, ...nonce: number[]) => challenges.wantedBy(name, Uint8Array.from(nonce));
  expect([wanted("a", 1, 1), wanted("a", 1, 2), wanted("b", 1, 1)]).toEqual([alive(5), undefined, undefined]);
  challenges.drop("a");
  expect(wanted("a", 1, 1)).toBeUndefined();
});

test.each([
  [alive(5), alive(4), true],
  [alive(5), alive(5), false],
  [alive(5), left(4), true],
  [alive(5), left(5), false],
  [left(5), alive(9), true],
  [left(5), left(1), false],
])("with a question about %o, the proof of %o leaves it open: %s", (wanted, proven, isOpen) => {
  challenges.start("a", at(1), wanted, 0, "x", 0);
  challenges.onProven("a", { ...proven, start: 1 });
  challenges.onProven("unknown", { ...proven, start: 1 });
  expect(challenges.wantedBy("a", Uint8Array.of(1, 1)) !== undefined).toBe(isOpen);
});

test("one sender's claims take half of the free places, this node's own questions all", () => {
  const opened = (source: string | undefined) => {
    const before = nonces;
    for (let i = 0; i < 3000; i++) challenges.start(`${source} ${i}`, at(1), alive(1), 0, source, 0);
    return nonces - before;
  };
  expect([opened("x"), opened("y"), opened(undefined), opened("z")]).toEqual([1024, 512, 512, 0]);
  // A place becomes free for its source, too.
  for (let i = 0; i < 1024; i++) challenges.drop(`x ${i}`);
  expect(opened("x")).toBe(512);
});

test("at most 1000 members are asked for the first time in a second", () => {
  for (let i = 0; i < 1500; i++) challenges.start(`${i}`, at(1), alive(1), 0, undefined, 0);
  challenges.handleTimeout(0);
  expect(log).toHaveLength(1000);
});

describe("the members of a fetched list", () => {
  /** Fetches a list, and runs until no member is awaited. Answers take 20 ms. */
  function prove(size: number, answers: (member: number) => boolean) {
    const proven = new Set<string>();
    const asked: string[] = [];
    const queue = new Challenges(
      () => Uint8Array.of(1),
      (_to, name) => asked.push(name),
      () => {},
    );
    for (let i = 0; i < size; i++) queue.enqueue(`${i}`, at(1), alive(1), 0);
    queue.awaitAll();
    let questions = 0;
    for (; queue.isAwaiting && now < 60_000; now += 20) {
      for (const name of asked.splice(0).filter((name) => answers(Number(name)))) {
        queue.onAnswered(name, now);
        proven.add(name);
      }
      queue.handleTimeout(now);
      questions += asked.length;
    }
    return { proven: proven.size, questions };
  }

  function fetch(size: number): void {
    for (let i = 0; i < size; i++) challenges.enqueue(`${i}`, at(1), alive(1), now);
  }

  test("are each asked once, 1,000 in a second", () => {
    expect(prove(10_000, () => true)).toEqual({ proven: 10_000, questions: 10_000 });
    expect(now).toBeGreaterThan(9000);
    expect(now).toBeLessThan(10_000);
  });

  test("are asked again after losses", () => {
    const rng = new Rng(1);
    expect(prove(10_000, () => rng.float() > 0.2).proven).toBeGreaterThan(9900);
    expect(now).toBeLessThan(13_000);
  });

  test("are all asked, also behind a silent quarter", () => {
    expect(prove(10_000, (member) => member >= 2500).proven).toBe(7500);
    expect(now).toBeLessThan(7500 + 2.5 * 5000);
  });

  test.each([
    { share: "none", answers: () => false },
    { share: "one in 500", answers: (member: number) => member % 500 === 0 },
  ])("get a bounded number of questions if $share of them answers", ({ answers }) => {
    expect(prove(10_000, answers).questions).toBeLessThan(4 * 3100);
  });

  test("stay awaited if the queue is dropped, and the next list gets as many questions", () => {
    const askedOfList = () => {
      nonces = 0;
      fetch(5000);
      challenges.awaitAll();
      while (challenges.count > 0) run(now + 1000);
      return nonces;
    };
    expect(askedOfList()).toBe(askedOfList());
    expect(challenges.isAwaiting).toBe(true);
    challenges.stopAwaiting();
    expect(challenges.isAwaiting).toBe(false);
  });

  test("are awaited for 3 s, or until they are refused; later members are not", () => {
    fetch(1);
    challenges.awaitAll();
    run(2999);
    challenges.enqueue("later", at(1), alive(1), now);
    expect(challenges.isAwaiting).toBe(true);
    run(3000);
    expect(challenges.isAwaiting).toBe(false);
    challenges.awaitAll();
    expect(challenges.isAwaiting).toBe(true);
    challenges.onRefused("later");
    expect(challenges.isAwaiting).toBe(false);
  });

  test("are queued up to a limit, and asked 128 at a time", () => {
    fetch(100_001);
    run(249);
    expect([challenges.count, log.length]).toEqual([100_000, 128]);
  });

  test("leave places to the claims of peers, which cannot replace a queued address", () => {
    fetch(5000);
    for (const end of [1000, 2000, 3000, 4000]) run(end);
    expect(nonces).toBe(1024);
    challenges.start("4999", at(2), alive(1), 0, "x", now);
    run(now);
    expect(log.slice(-2)).toEqual(["4000 4999 10.0.0.1 1", "4000 4999 10.0.0.2 1"]);
  });
});
