/**
 * A seeded history of whole nodes, compared with the rule of counters: `delete()` removes exactly what `value()` showed on that member.
 * Each addition is another power of two, so a total names the additions in it.
 */
import { Rng } from "@hearsay/core";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";

const size = 4;
const steps = 160;
const day = 86_400_000;
const members = [...Array(size).keys()];
const quiet = () => {};
const logger = { trace: quiet, debug: quiet, info: quiet, warn: quiet, error: quiet };

/** The additions to one counter, as bits. */
class Book {
  added = 0n;
  /** The additions that a member has shown when it deleted the counter. */
  removed = 0n;
  /** By member: the additions that it has shown at the last look, and those that have vanished there. */
  readonly shown = members.map(() => 0n);
  readonly vanished = members.map(() => 0n);
  readonly name: string;
  readonly sign: bigint;
  readonly ttl: number | undefined;

  constructor(name: string, sign: bigint, ttl?: number) {
    this.name = name;
    this.sign = sign;
    this.ttl = ttl;
  }
}

/** Plays a history with partitions, kills, restarts, concurrent resets and unequal clocks. Returns the violations of the rule. */
export async function resetHistory(seed: number): Promise<string[]> {
  const rng = new Rng(seed);
  const scope = seed % 5 === 0 ? "all" : "zone";
  const isSigned = seed % 5 === 3;
  /**
   * A restart loses the signatures, so a peer's older signed counts can replace a member's saved ones until their writer is reachable
   * (SECURITY.md, "Signed counts").
   */
  const mayFallBack = new Set<number>();
  const optionsOf = (member: number): TestNodeOptions => ({
    logger,
    stateFile: "/state",
    ...(scope === "all" && { tags: { zone: `zone-${member % 2}` }, levels: {} }),
    ...(isSigned && { signedClaims: "enforce", identityFile: "/identity" }),
  });
  await using pool = await createTestPool({ seed, disk: "memory", nodes: members.map(optionsOf) });
  const books = [new Book("up", 1n), new Book("down", -1n), new Book("expiring", 1n, 900 * day)];
  const faults: string[] = [];
  const counter = (member: number, { name }: Book) => pool.nodes[member]!.counter(name, { scope });
  const read = (member: number, book: Book) => counter(member, book).value() * book.sign;
  const skews = members.map(() => (seed % 2 === 1 ? rng.below(240_000) : 0));
  const setClocks = (ms: number) => {
    for (const member of members) pool.setClock(member, ms + skews[member]!);
  };

  function look(step: number): void {
    for (const book of books)
      for (const member of members) {
        const shown = read(member, book);
        const fault = (what: string) => faults.push(`step ${step}: ${book.name} on member ${member} ${what}`);
        const vanished = book.shown[member]! & ~shown;
        if (shown < 0n || (shown & ~book.added) !== 0n) fault(`is ${shown}, which no additions explain`);
        if (mayFallBack.has(member)) continue;
        if ((vanished & ~book.removed) !== 0n) fault("has lost an addition that no deletion has seen");
        if ((shown & book.vanished[member]!) !== 0n) fault("has a deleted addition again");
        book.shown[member] = shown;
        book.vanished[member]! |= vanished;
      }
  }

  async function add(member: number, book: Book): Promise<void> {
    const bit = book.added + 1n;
    if (bit > 2n ** 51n) return;
    book.added |= bit;
    await pool.until(counter(member, book).add(Number(book.sign * bit), book.ttl ? { ttl: book.ttl } : {}));
    if (((read(member, book) | book.removed) & bit) === 0n) faults.push(`${book.name} lacks an awaited addition`);
  }

  async function reset(member: number, book: Book): Promise<void> {
    const shown = read(member, book);
    book.removed |= shown;
    const existed = await counter(member, book).delete();
    if (existed !== shown > 0n || (read(member, book) & shown) !== 0n)
      faults.push(`${book.name} survives its deletion`);
  }

  let days = 0;
  setClocks(0);
  for (let step = 0; step < steps; step++) {
    const [member, book, choice] = [rng.below(size), books[rng.below(books.length)]!, rng.below(100)];
    if (choice < 42) await add(member, book);
    else if (choice < 56) {
      const resetters = members.filter((other) => other === member || rng.below(4) === 0);
      await pool.until(Promise.all(resetters.map((one) => reset(one, book))));
    } else if (choice < 59) pool.partition([...new Set([member, rng.below(size)])]);
    else if (choice < 62) pool.heal();
    else if (choice < 66) {
      if (choice === 62) await pool.until(pool.nodes[member]!.leave(), "2m");
      else pool.crash(member);
      if (isSigned) mayFallBack.add(member);
      await pool.restart(member, { wait: false });
    } else if (choice === 66) setClocks((days += 8) * day);
    else await pool.advance(rng.below(choice === 67 ? 20_000 : 600));
    look(step);
  }
  pool.heal();
  const wrong = () => books.filter((book) => members.some((one) => read(one, book) !== (book.added & ~book.removed)));
  await pool.until(() => wrong().length === 0, "3m").catch(quiet);
  await pool.advance("5s");
  look(steps);
  return [...faults.slice(0, 5), ...wrong().map(({ name }) => `${name} is wrong in the end`)];
}
