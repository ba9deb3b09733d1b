/** Tests which peers a device greets, and in which order, in virtual time. */

import { type Endpoint, formatEndpoint, Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { turns } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import { recordingLogger } from "../../../../node/src/testing/recording-logger.ts";
import { type DeviceRequest, encodeGreetingReply, type GreetingReply } from "../protocol/messages.ts";
import { PeerBook } from "../protocol/peer-book.ts";
import { Greetings } from "./greetings.ts";

const at = (port: number): Endpoint => ({ address: "10.0.0.1", port });
const gateway = (port: number) => ({ endpoint: at(port), schedule: undefined });
const always = { wokeAt: 0, awakeMs: 1000, periodMs: 1000 };
const device = (port: number) => ({ endpoint: at(port), schedule: always });

type Answer = Partial<GreetingReply> | ((isHomeSilent: boolean) => Partial<GreetingReply> | undefined);

function stand(answers: Readonly<Record<number, Answer>>, seeds: readonly string[] = []) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const book = new PeerBook(new Rng(1));
  const closed = new AbortController();
  const sent: string[] = [];
  const orders: string[] = [];
  const state = { report: Uint8Array.of(1), earlier: 0 };
  const network = {
    async request(to: Endpoint, request: DeviceRequest) {
      const { isHomeSilent, report } = request as Extract<DeviceRequest, { kind: "greeting" }>;
      sent.push(`${to.port}${isHomeSilent ? " instead of home" : ""} ${report.join()}`);
      const answer = answers[to.port];
      const reply = typeof answer === "function" ? answer(isHomeSilent) : answer;
      const base = { isGateway: true, isHome: false, files: to.port, orders: new Uint8Array(0), peers: [] };
      return reply && encodeGreetingReply({ ...base, ...reply }, time.now());
    },
  };
  const resolver = { addresses: () => Promise.reject(Object.assign(new Error("none"), { code: "ENOTFOUND" })) };
  const context = {
    book,
    network,
    time,
    logger,
    rng: new Rng(2),
    closed: closed.signal,
    schedule: { announced: always },
    settings: { seeds, awakeMs: 20_000 },
    platform: { resolver },
  };
  const greetings = new Greetings(context as never, {
    report: () => state.report,
    onOrders: (bytes, exchange) => {
      orders.push(bytes.join());
      void exchange(Uint8Array.of(9)).then((more) => orders.push(`then ${more?.join()}`));
    },
    onEarlier: () => void state.earlier++,
  });
  return { book, closed, greetings, lines, orders, sent, state, time };
}

test("the home gateway is greeted by way of the one that has answered last, and gives its orders", async () => {
  const home = { isHome: true, orders: Uint8Array.of(7) };
  const { book, greetings, orders, sent, time } = stand({ 1: { peers: [gateway(2)] }, 2: home });
  for (const port of [3, 1]) book.onGateway(gateway(port));
  expect([greetings.hasContact, greetings.lastContact, greetings.hasNewReport]).toEqual([false, undefined, false]);
  await greetings.greet();
  await turns();
  expect(sent).toEqual(["1 1", "2 1", "2 instead of home 9"]);
  expect(orders).toEqual(["7", "then 7"]);
  expect(greetings).toMatchObject({ hasContact: true, answeredBy: at(2), filesChecksum: 2 });
  expect(greetings.lastContact).toEqual(new Date(time.wallNow()));
  expect(book.gateways()[0]).toEqual(gateway(2));
});

test("a gateway takes the place of a home that does not answer", async () => {
  const first = (isHomeSilent: boolean) => (isHomeSilent ? { isHome: true } : { peers: [gateway(2)] });
  const { book, greetings, orders, sent } = stand({ 1: first });
  book.onGateway(gateway(1));
  await greetings.greet();
  expect([sent, orders]).toEqual([["1 1", "2 1", "1 instead of home 1"], []]);
});

test("a changed report is new until the home gateway has it", async () => {
  const { book, greetings, state } = stand({ 1: { isHome: true } });
  book.onGateway(gateway(1));
  await greetings.greet();
  expect(greetings.hasNewReport).toBe(false);
  state.report = Uint8Array.of(2);
  expect(greetings.hasNewReport).toBe(true);
  await greetings.greet();
  expect(greetings.hasNewReport).toBe(false);
  state.report = Uint8Array.of(3);
  greetings.onWakeUp(50);
  expect([greetings.hasNewReport, greetings.hasContact, greetings.dueAt]).toEqual([false, false, 50]);
});

test("without an answer from known gateways the seeds follow, and then three devices", async () => {
  const seeds = ["10.0.0.1:5", "10.0.0.1:2", "nowhere"];
  const { book, greetings, lines, sent } = stand({ 12: { isGateway: false } }, seeds);
  for (const port of [1, 2]) book.onGateway(gateway(port));
  book.merge([11, 12, 13, 14].map(device), always);
  await greetings.greet();
  expect(sent.slice(0, 3)).toEqual(["2 1", "1 1", "5 1"]);
  expect(sent).toHaveLength(6);
  expect(lines.map(({ level, message }) => `${level} ${message}`)).toEqual([
    'warn "nowhere": no such host in DNS (ENOTFOUND)',
    "warn no gateway responded; tried 10.0.0.1:2, 10.0.0.1:1, 10.0.0.1:5 (a gateway is an agent started with -devices, " +
      "and the device must use the same encryption key and label)",
  ]);
  // The last gateway stays known.
  expect(book.gateways().map(({ endpoint }) => formatEndpoint(endpoint))).toEqual(["10.0.0.1:1"]);
  expect([greetings.hasContact, greetings.lastContact]).toEqual([sent.includes("12 1"), undefined]);
});

test("a device without contact tries again within ten seconds, or a quarter of its time awake", () => {
  const { greetings, state, time } = stand({});
  greetings.onWakeUp(time.now());
  greetings.dueAt = Number.POSITIVE_INFINITY;
  greetings.retry();
  const pause = greetings.dueAt - time.now();
  expect(pause).toBeGreaterThanOrEqual(5000 * 0.7);
  expect(pause).toBeLessThanOrEqual(5000 * 1.3);
  greetings.dueAt = time.now() + 1;
  greetings.retry();
  expect([greetings.dueAt - time.now(), state.earlier]).toEqual([1, 2]);
});

test("waiting calls go on at the next contact, and when the device is closed", async () => {
  const { book, closed, greetings } = stand({ 1: { isHome: true } });
  const reached: string[] = [];
  void greetings.next().then(() => reached.push("contact"));
  await greetings.greet();
  expect(reached).toEqual([]);
  book.onGateway(gateway(1));
  await greetings.greet();
  await turns();
  expect(reached).toEqual(["contact"]);
  void greetings.next().then(() => reached.push("closed"));
  closed.abort();
  greetings.wakeWaiters();
  await greetings.next();
  expect(reached).toEqual(["contact", "closed"]);
});
