/**
 * Measures what each kind of event costs a member of a pool of whole nodes. It runs in virtual time, so one seed
 * gives one table. The traffic at rest is subtracted from the events. Ends with 1 if a member misses an event, or fails a living member.
 *
 *   node bench/pool-costs.mjs [--n 200] [--seed 1] [--only join,crash] [--steps 3]
 *
 * Variants: `--loss 0.05` at each member, `--signed warn|enforce`, `--zones 4`, and `--plain 1` for members that speak only Serf's protocol.
 */
import { parseArgs } from "node:util";
import { createTestPool } from "hearsay/testing";

const text = (value) => ({ type: "string", default: value });
const { values: flags } = parseArgs({
  options: {
    n: text("200"),
    seed: text("1"),
    steps: text("3"),
    only: text("join,leave,crash,tags,event,roll"),
    loss: text("0"),
    signed: text(""),
    zones: text("0"),
    plain: text("0"),
  },
});
const size = Number(flags.n);
const zones = Number(flags.zones);
const pool = await createTestPool({ nodes: [optionsOf(0)], seed: Number(flags.seed) });

function optionsOf(index) {
  const isPlain = index > 0 && index <= Number(flags.plain);
  return {
    ...(zones > 0 && { tags: { zone: `zone-${index % zones}` } }),
    ...(flags.signed && { signedClaims: flags.signed }),
    ...(isPlain && { state: false }),
  };
}

/** Bytes of the packets between zones. */
let crossing = 0;
const { filter } = pool.world.network;
pool.world.network.filter = (from, to, bytes) => {
  if (zones > 0 && from.index % zones !== to.index % zones) crossing += bytes;
  return filter(from, to, bytes);
};

/** The running nodes, oldest first. */
const running = [];
const crashed = new Set();
let wrongFailures = 0;
let started = 1;

function adopt(node) {
  running.push(node);
  node.on("member-failed", ({ name }) => crashed.has(name) || wrongFailures++);
  if (Number(flags.loss) > 0) pool.setLink(pool.nodes.indexOf(node), { loss: Number(flags.loss) });
}
const add = (count) => Promise.all(Array.from({ length: count }, () => pool.add(optionsOf(started++)).then(adopt)));
/** Takes a member that is no seed out of `running`. */
const takeOne = () => running.splice(running.length >> 1, 1)[0];

/** Totals of all nodes so far. Those that have stopped keep their counts. */
function totals() {
  const stats = pool.nodes.map((node) => node.stats());
  const sum = (list, key) => list.reduce((total, one) => total + one[key], 0);
  const traffic = pool.world.nodes.map((node) => node.traffic);
  return {
    packets: sum(stats, "packetsSent"),
    udp: sum(stats, "bytesSent"),
    streams: sum(stats, "streamsSent"),
    tcp: sum(traffic, "streamBytesSent"),
    crossing,
  };
}

/** Resolves to whether all running nodes pass the test within five minutes. `pool.until` would run the test after every event. */
async function untilAll(test) {
  const end = pool.now() + 300_000;
  while (!running.every(test) && pool.now() < end) await pool.advance(50);
  return running.every(test);
}
const listsAll = (node) => node.stats().alive === running.length;
const isQuiet = (node) => node.stats().memberQueue + node.stats().intentQueue === 0;

/**
 * Counts until all know of the event and no gossip waits, but at least for `leastS` seconds.
 * @param cause makes the event happen, and returns the test of whether a node knows of it
 */
async function measure(leastS, cause) {
  const [before, began] = [totals(), pool.now()];
  const isKnown = await untilAll(await cause());
  const knownS = isKnown ? (pool.now() - began) / 1000 : Number.POSITIVE_INFINITY;
  await untilAll(isQuiet);
  await pool.advance(Math.max(0, began + leastS * 1000 - pool.now()));
  const costs = Object.entries(totals()).map(([key, value]) => [key, (value - before[key]) / size]);
  return { ...Object.fromEntries(costs), knownS, seconds: (pool.now() - began) / 1000, share: running.length / size };
}

async function userEvent() {
  const heard = new Set();
  for (const node of running) node.once("user-event", () => heard.add(node));
  void running.at(-1).userEvent("deploy", "v2");
  return (node) => heard.has(node);
}

const events = {
  join: () => measure(5, () => add(1).then(() => listsAll)),
  leave: () =>
    measure(3, () => {
      const leaver = takeOne();
      void leaver.leave();
      return (node) => node.member(leaver.name)?.status === "left";
    }),
  crash: () =>
    measure(3, () => {
      const victim = takeOne();
      crashed.add(victim.name);
      pool.crash(pool.nodes.indexOf(victim));
      return (node) => node.member(victim.name)?.status === "failed";
    }),
  tags: () =>
    measure(3, () => {
      const changer = running.at(-1);
      void changer.setTags({ ...changer.local().tags, version: "2" });
      return (node) => node.member(changer.name)?.tags.version === "2";
    }),
  // The first event of a pool also builds the broadcast tree.
  event: () => measure(1, userEvent).then(() => measure(2, userEvent)),
  // Ten steps of 4 s replace the pool. In each, a tenth joins under new names, and then the oldest tenth leaves. The row is scaled up
  // from the first `--steps`.
  async roll() {
    const [steps, tenth] = [Number(flags.steps), Math.round(size / 10)];
    const row = await measure(4 * steps + 1, async () => {
      for (let step = 0; step < steps; step++) {
        await add(tenth);
        await pool.advance("2s");
        for (const leaver of running.splice(0, tenth)) void leaver.leave();
        await pool.advance("2s");
      }
      return listsAll;
    });
    for (const key of ["packets", "udp", "streams", "tcp", "crossing", "knownS", "seconds"]) row[key] *= 10 / steps;
    return row;
  },
};

function aboveRest(row) {
  const rests = (row.seconds * row.share) / rest.seconds;
  for (const key of ["packets", "udp", "crossing"]) row[key] -= rest[key] * rests;
  return row;
}

const titles = {
  rest: "10 s at rest",
  start: "Common start",
  join: "A join",
  leave: "A leave",
  crash: "A crash",
  tags: "A tag change",
  event: "A user event",
  roll: "Replacing all members",
};
const columns = {
  packets: (row) => row.packets.toFixed(1),
  "kB by UDP and TCP": (row) => ((row.udp + row.tcp) / 1000).toFixed(2),
  ...(zones > 0 && { "kB by UDP between zones": (row) => (row.crossing / 1000).toFixed(3) }),
  "until all know, s": (row) => row.knownS.toFixed(2),
};

function print(rows) {
  const line = (cells) => console.log(`| ${cells.join(" | ")} |`);
  const heads = Object.keys(columns);
  line([`For each of ${size} members`, ...heads]);
  line(["---", ...heads.map(() => "---:")]);
  for (const [name, row] of Object.entries(rows))
    line([titles[name], ...Object.values(columns).map((cell) => cell(row))]);
  console.log(`\nWrong failures: ${wrongFailures}`);
}

adopt(pool.nodes[0]);
const start = await measure(20, () => add(size - 1).then(() => listsAll));
await pool.advance("2s");
const rest = await measure(10, () => listsAll);
const rows = { rest, start: aboveRest(start) };
for (const name of flags.only.split(",")) if (events[name]) rows[name] = aboveRest(await events[name]());
print(rows);
if (wrongFailures > 0 || Object.values(rows).some(({ knownS }) => !Number.isFinite(knownS))) process.exitCode = 1;
