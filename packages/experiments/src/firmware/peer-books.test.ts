import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { PeerBooks } from "./peer-books.ts";

const booksOf = (devices: number) =>
  new PeerBooks(
    Int32Array.from({ length: devices }, (_, i) => i),
    new Rng(1),
  );
const peersOf = (books: PeerBooks, device: number) =>
  Array.from({ length: books.size(device) }, (_, i) => books.at(device, i));

test("a book has each peer once, and at most 30 of them", () => {
  const books = booksOf(100);
  for (let peer = 10; peer < 80; peer++) for (let i = 0; i < 2; i++) books.add(1, peer);
  expect([books.isFull(1), new Set(peersOf(books, 1)).size, books.size(0), books.size(2)]).toEqual([true, 30, 0, 0]);
  const [first, ...others] = peersOf(books, 1);
  books.remove(1, first!);
  books.remove(1, 5);
  expect([books.isFull(1), books.has(1, first!)]).toEqual([false, false]);
  expect(peersOf(books, 1).sort()).toEqual(others.sort());
  books.clear(1);
  expect(books.size(1)).toBe(0);
});

test("an exchange gives both sides the other one and four of its peers, if they are of use", () => {
  const books = booksOf(100);
  for (let i = 0; i < 10; i++) {
    books.add(1, 10 + i);
    books.add(2, 20 + i);
  }
  books.exchange(1, 2, (device, peer) => device === 1 || peer !== 1);
  const news = [1, 2].map((device) => peersOf(books, device).slice(10));
  expect(news[0]).toHaveLength(5);
  expect(news[0]).toContain(2);
  // The first device is of no use to the second one.
  expect(news[1]).toHaveLength(4);
  expect(news[1]!.every((peer) => peer >= 10 && peer < 20)).toBe(true);
});

test("a full book gives up what it has sent", () => {
  const books = booksOf(200);
  for (let i = 0; i < 30; i++) {
    books.add(1, 100 + i);
    books.add(2, 150 + i);
  }
  books.exchange(1, 2, () => true);
  for (const device of [1, 2]) expect(peersOf(books, device)).toHaveLength(30);
  const lost = Array.from({ length: 30 }, (_, i) => 100 + i).filter((peer) => !books.has(1, peer));
  expect(lost.filter((peer) => books.has(2, peer))).toHaveLength(4);
});
