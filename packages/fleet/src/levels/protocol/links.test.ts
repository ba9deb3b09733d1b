/** The members of all zones as one pool: who they are, and by which pool each of them is reached. */

import { Rng } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { Extension, Stream } from "@hearsay/mesh/model/extension";
import { beforeEach, expect, test } from "vitest";
import { Links, type LinksOptions } from "./links.ts";
import { scoreOf } from "./ranking.ts";
import type { LevelsHost } from "./types.ts";

/** A pool with members by name: their status, with their region after a space. */
class FakePool {
  readonly members: Record<string, string>;
  readonly sent: string[] = [];
  readonly answers: string[] = [];
  #requests = 0;

  constructor(members: Record<string, string>) {
    this.members = members;
  }

  get machine(): ExtendedSerf {
    const member = (name: string) => {
      const [status, region] = this.members[name]?.split(" ") ?? [];
      return (
        status && {
          name,
          status,
          tags: { ...(status === "serf" ? {} : { hs: "2scag" }), ...(region ? { region } : {}) },
        }
      );
    };
    const text = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString("hex");
    return {
      serf: { members: () => Object.keys(this.members).map(member), member },
      scope: {
        maxBytes: 1200,
        extensions: [new Protocol()],
        run: (_: number, command: () => unknown) => command(),
        send: (name: string, message: Uint8Array) => this.sent.push(`${name} ${text(message)}`),
        answer: (id: number, body?: Uint8Array) => this.answers.push(`${id} ${text(body)}`),
        get: () => ({
          request: (name: string, { payload, timeoutMs }: Stream) => {
            if (this.members[name] === undefined) return undefined;
            this.sent.push(`${name} ${text(payload(0)!)} within ${timeoutMs}`);
            return ++this.#requests;
          },
        }),
      },
    } as unknown as ExtendedSerf;
  }
}

let lower: FakePool;
let upper: FakePool | undefined;
let log: string[];

class Protocol implements Extension {
  readonly types = [1];
  readonly streamTypes = [1];
  inScope = () => new Protocol();
  onPeer = (name: string) => void log.push(`peer ${name}`);
  onRestart = (name: string) => void log.push(`restart ${name}`);
  onMessage = ({ name }: { name: string }, message: Uint8Array) => log.push(`${name}: ${[...message]}`) > 0;
  handleTimeout = () => void log.push("timeout");
  nextDeadline = () => 5000;

  onRequest({ name }: { name: string }, message: Uint8Array): Uint8Array {
    log.push(`${name} asks ${[...message]}`);
    return Uint8Array.of(9);
  }
}

/** The log without the peers that a protocol learns at its start. */
const messages = () => log.filter((line) => !line.startsWith("peer"));
const send = (links: Links, to: string, message: Uint8Array) => links.run(0, () => links.send(to, message));

function linksOf(options: Partial<LinksOptions> = {}): Links {
  const machines = new Map<FakePool, ExtendedSerf>();
  const machineOf = (pool: FakePool) => machines.get(pool) ?? machines.set(pool, pool.machine).get(pool)!;
  const host = {
    get lower() {
      return machineOf(lower);
    },
    get upper() {
      return upper && machineOf(upper);
    },
    run: (_: ExtendedSerf, command: (now: number) => unknown) => command(7),
  } as unknown as LevelsHost;
  const answers = { bridges: () => 3, bridge: () => undefined, hasOtherZones: () => true, refusesData: () => false };
  return new Links({ zone: "eu", name: "me.eu", host, rng: new Rng(1), ...answers, ...options });
}

beforeEach(() => {
  lower = new FakePool({ me: "alive", a: "alive", b: "leaving", dead: "failed", old: "serf" });
  upper = new FakePool({ "me.eu": "alive", "b.eu": "alive", "x.us": "alive", "y.us": "failed" });
  log = [];
});

test("the members of the own zone, and those of the upper pool, but Serf agents and this node", () => {
  const links = linksOf();
  expect([...links.peers.names()]).toEqual(["a.eu", "b.eu", "dead.eu", "x.us", "y.us"]);
  expect(links.peers.living("g")).toEqual(["a.eu", "b.eu", "x.us"]);
  expect([links.zone.outside, links.zone.has("a.eu"), links.zone.has("x.us"), links.zone.bridges]).toEqual([
    1,
    true,
    false,
    3,
  ]);
  expect(links.maxBytes).toBe(1200 - 2 - "eu".length - 16);
  expect([links.isBridge, links.isInUpper("b.eu"), links.isInUpper("a.eu"), links.isInUpper("y.us")]).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(["a.eu", "b.eu", "x.us", "y.us", "z.us"].map((name) => links.isStaying(name))).toEqual([
    true,
    false,
    true,
    false,
    false,
  ]);
});

test("a restart in either pool reaches the protocols once", () => {
  const links = linksOf();
  links.get(Protocol);
  links.onRestart("lower", "b", 0);
  for (const name of ["b.eu", "x.us", "unknown.us"]) links.onRestart("upper", name, 0);
  expect(messages()).toEqual(["restart b.eu", "restart x.us"]);
});

test("changes reach the protocols once, and count", () => {
  const links = linksOf();
  links.get(Protocol);
  expect(log.splice(0)).toHaveLength(5);
  const { version } = links.zone;
  lower.members.a = "failed";
  upper!.members["y.us"] = "alive";
  for (let i = 0; i < 2; i++) {
    links.onMember("lower", "a", 0);
    links.onMember("upper", "y.us", 0);
  }
  expect([log, links.zone.outside, links.zone.version - version]).toEqual([["peer a.eu", "peer y.us"], 2, 2]);
  delete upper!.members["y.us"];
  links.onMember("upper", "y.us", 0);
  expect([links.peers.find("y.us"), links.zone.outside]).toEqual([undefined, 1]);
});

test("a member is reached in the zone if it lives there, else in the upper pool", () => {
  const links = linksOf();
  for (const to of ["a.eu", "b.eu", "x.us", "unknown.us"]) send(links, to, Uint8Array.of(1, 2));
  expect([lower.sent.splice(0), upper!.sent.splice(0)]).toEqual([["a f0030102", "b f0030102"], ["x.us f0030102"]]);
  lower.members.b = "failed";
  send(links, "b.eu", Uint8Array.of(1));
  expect([lower.sent, upper!.sent]).toEqual([[], ["b.eu f00301"]]);
});

test("links of a region have its zones alone, and leave messages of another region aside", () => {
  upper!.members["z.asia"] = "alive eu-region";
  const links = linksOf({ region: "eu-region" });
  expect([...links.peers.names()]).toEqual(["a.eu", "b.eu", "dead.eu", "z.asia"]);
  send(links, "a.eu", Uint8Array.of(1));
  const head = `f005${scoreOf("eu-region", 0).toString(16).padStart(8, "0")}`;
  expect(lower.sent).toEqual([`a ${head}01`]);
  const message = (hex: string) => Uint8Array.from(Buffer.from(hex, "hex"));
  expect(links.onMessage("lower", "a", message(`${head}01`), 0)).toBe(true);
  expect(links.onMessage("lower", "a", message("f0050000000001"), 0)).toBe(true);
  expect(messages()).toEqual(["a.eu: 1"]);
});

test("a message needs a known sender and a known protocol", () => {
  const links = linksOf();
  const accepts = (from: string, type: number) => links.onMessage("upper", from, Uint8Array.of(0xf0, 3, type), 0);
  expect([accepts("x.us", 1), accepts("z.us", 1), accepts("x.us", 2)]).toEqual([true, false, false]);
  expect(messages()).toEqual(["x.us: 1"]);
});

test("a request is answered after the call of the machine", () => {
  const links = linksOf();
  links.get(Protocol);
  log = [];
  links.onRequest("upper", 4, "x.us", Uint8Array.of(0xf0, 3, 1), 100);
  links.onRequest("lower", 5, "a", Uint8Array.of(0xf0, 3, 2), 100);
  expect([upper!.answers, links.nextDeadline()]).toEqual([[], 100]);
  links.handleTimeout(100);
  expect([upper!.answers, lower.answers, links.nextDeadline()]).toEqual([["4 f00309"], ["5 undefined"], 5000]);
  links.handleTimeout(5000);
  expect([log, upper!.answers.length]).toEqual([["x.us asks 1", "timeout"], 1]);
});

test("a reply goes to the protocol that has asked; requests in the upper pool end with it", () => {
  const links = linksOf();
  const ask = (id: number, address: string) => {
    const onEnd = (reply?: Uint8Array) => void log.push(`reply ${id}: ${reply && [...reply]}`);
    links.run(0, () =>
      links.open({ to: { address, port: 0 }, timeoutMs: 3000, payload: () => Uint8Array.of(1), onEnd }),
    );
  };
  for (const [i, to] of ["a.eu", "x.us", "unknown.us"].entries()) ask(10 + i, to);
  expect(log).toEqual(["reply 12: undefined"]);
  expect(upper!.sent).toEqual(["x.us f00301 within 3000"]);
  links.onReply("upper", 99, undefined, 0);
  links.onRequest("upper", 4, "x.us", Uint8Array.of(0xf0, 3, 1), 0);
  log = [];
  upper = undefined;
  links.onUpperChanged(0);
  expect([messages(), links.isBridge, [...links.peers.names()]]).toEqual([
    ["reply 11: undefined"],
    false,
    ["a.eu", "b.eu", "dead.eu"],
  ]);
  log = [];
  links.handleTimeout(0);
  for (let i = 0; i < 2; i++) links.onReply("lower", 1, Uint8Array.of(0xf0, 3, 8), 0);
  expect(log).toEqual(["reply 10: 8"]);
});
