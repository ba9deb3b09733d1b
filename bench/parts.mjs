// @ts-check
/** The benchmarks whose results stand in the pages, and the rows that the README summarises. */

/** The arguments of `node` for each part. A page shows a part between `<!-- figures: NAME -->` and `<!-- /figures -->`.
 *  @type {Readonly<Record<string, string>>} */
export const parts = {
  crash: "bench/crash.mjs",
  verdicts: "bench/verdict-matrix.mjs --sizes 20 --brief",
  "distant-verdicts": "bench/distant-verdicts.mjs",
  "without-udp": "bench/without-udp.mjs",
  "hosts-100": "bench/hosts.mjs unplug --large",
  "hosts-default": "bench/hosts.mjs unplug --large --grace 0 --repeat 7",
  "hosts-pauses": "bench/hosts.mjs pauses",

  rest: "bench/rest.mjs",
  memberlist: "bench/run.mjs cluster",
  thousand: "bench/thousand.mjs --beside 1000 --n 0 --limit 420",
  crowd: "bench/crowd.mjs --sizes 10000 --warm",
  "crowd-1000": "bench/crowd.mjs --sizes 1000",
  "pool-costs": "bench/pool-costs.mjs",

  "channels-encrypted": "bench/channels.mjs",
  connections: "bench/connections.mjs",
  "socket-io": "bench/socket-io.mjs --runs 9",
  "rate-limit": "bench/rate-limit.mjs",
  cache: "bench/cache.mjs",
  "one-sick-server": "bench/one-sick-server.mjs",

  requests: "bench/requests.mjs",
  "confirmed-writes": "bench/confirmed-writes.mjs",
  spread: "bench/spread.mjs",
  "event-rate": "bench/event-rate.mjs",
  "write-rates": "bench/write-rates.mjs",
  files: "bench/content-speed.mjs",
  "files-capped": "bench/content.mjs",
  "rare-writes": "bench/steady-writes.mjs --keys 100 --rate 2",
  "steady-writes": "bench/steady-writes.mjs",
  "counter-ages": "bench/counter-ages.mjs",
  "old-pool": "bench/old-pool.mjs --tenfold --million",
  leave: "bench/leave.mjs",
  distance: "bench/distance.mjs",
  sidecar: "bench/sidecar.mjs",
};

/** The block `headline`. Each entry shows one row of a part: `row` is its first cell, and `ours` and `other` name the columns of Hearsay
 *  and of the other program. `program` names that program if its column does not. */
export const headlines = [
  {
    title: "Crashed process, until 100 members know, ms",
    kind: "time",
    part: "crash",
    row: "100 members",
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "Lost machine, until 100 members know, ms",
    kind: "time",
    part: "hosts-default",
    row: "100 members",
    ours: "Hearsay",
    other: "Serf",
  },
  {
    title: "Two writes a second among ten members: p99 delay, ms",
    kind: "time",
    part: "rare-writes",
    row: "p99 delay, ms",
    ours: "Hearsay",
    other: "chitchat, 200 ms",
    program: "chitchat (Rust, 200 ms rounds)",
  },
  {
    title: "100 writes a second among ten members: p99 delay, ms",
    kind: "time",
    part: "steady-writes",
    row: "p99 delay, ms",
    ours: "Hearsay",
    other: "chitchat, 200 ms",
    program: "chitchat (Rust, 200 ms rounds)",
  },
  {
    title: "100 writes a second: bytes a second of one member",
    kind: "cost",
    part: "steady-writes",
    row: "bytes a second of one member",
    ours: "Hearsay",
    other: "chitchat, 200 ms",
    program: "chitchat (Rust, 200 ms rounds)",
  },
  {
    title: "Idle agent among five: CPU µs a second",
    kind: "cost",
    part: "rest",
    row: "warm: CPU µs a second",
    ours: "agent",
    other: "Serf",
  },
  {
    title: "Idle agent among five: memory, MB",
    kind: "cost",
    part: "rest",
    row: "warm: resident memory, MB",
    ours: "agent",
    other: "Serf",
  },
  {
    title: "Encrypted cache, 24 callers: calls a second",
    kind: "rate",
    part: "cache",
    row: "calls a second, 8 at a time in each process",
    ours: "Hearsay",
    other: "`@keyv/redis`",
    program: "unencrypted Redis",
  },
];
