// @ts-check
/** The benchmarks whose results stand in the pages, and the rows that the README summarises. */

/** The arguments of `node` for each part. A page shows a part between `<!-- figures: NAME -->` and `<!-- /figures -->`.
 *  @type {Readonly<Record<string, string>>} */
export const parts = {
  crash: "bench/crash.mjs",
  verdicts: "bench/verdict-matrix.mjs --sizes 20 --brief",
  hosts: "bench/hosts.mjs unplug",
  "hosts-100": "bench/hosts.mjs unplug --large",
  "hosts-default": "bench/hosts.mjs unplug --large --grace 0 --repeat 7",
  "hosts-routing": "bench/hosts.mjs routing",
  "hosts-pauses": "bench/hosts.mjs pauses",
  "hosts-faults": "bench/hosts-sim.mjs faults",
  "hosts-heavy-loss": "bench/hosts-sim.mjs loss --percent 20 --seeds 1",

  rest: "bench/rest.mjs",
  memberlist: "bench/run.mjs cluster",
  thousand: "bench/thousand.mjs --n 0",
  crowd: "bench/crowd.mjs --sizes 10000 --warm",
  "crowd-1000": "bench/crowd.mjs --sizes 1000",
  "pool-costs": "bench/pool-costs.mjs",

  "channels-ten": "bench/channels.mjs --subscribers 10 --ms 400",
  "channels-encrypted": "bench/channels.mjs --encrypt",
  connections: "bench/connections.mjs",
  "socket-io": "bench/socket-io.mjs --encrypt --runs 9",
  "socket-io-rooms": "bench/socket-io-rooms.mjs",
  "socket-io-deploy": "bench/socket-io-deploy.mjs",
  "rate-limit": "bench/rate-limit.mjs --encrypt",
  cache: "bench/cache.mjs --encrypt",
  "one-sick-server": "bench/one-sick-server.mjs",

  requests: "bench/requests.mjs",
  overload: "bench/overload.mjs",
  spread: "bench/spread.mjs",
  events: "bench/events.mjs",
  "event-rate": "bench/event-rate.mjs",
  files: "bench/content-speed.mjs",
  "files-capped": "bench/content.mjs",
  "old-pool": "bench/old-pool.mjs --tenfold --million",
  leave: "bench/leave.mjs",
  sidecar: "bench/sidecar.mjs",
};

/** The block `headline`. Each entry shows one row of a part: `row` is its first cell, and `ours` and `other` name the columns of Hearsay
 *  and of the other program. `program` names that program if its column does not. */
export const headlines = [
  {
    title: "Crashed process, until 100 members know, ms",
    part: "crash",
    row: "100 members",
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "Lost machine, default options, until 100 members know, ms",
    part: "hosts-default",
    row: "100 members",
    ours: "Hearsay",
    other: "Serf",
  },
  {
    title: "Lost machine with `hostGraceMs: 500`, until 100 members know, ms",
    part: "hosts-100",
    row: "100 members",
    ours: "Hearsay",
    other: "Serf",
  },
  {
    title: "Broadcast in a raw memberlist pool, until 100 members have it, ms",
    part: "memberlist",
    row: "broadcast of 64 bytes: until all nodes have it, ms",
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "One real agent among 10,000: cold join, CPU ms",
    part: "crowd",
    row: "join: CPU ms",
    ours: "agent",
    other: "Serf",
  },
  {
    title: "The same agent's memory after the join, MB",
    part: "crowd",
    row: "resident memory after the join, MB",
    ours: "agent",
    other: "Serf",
  },
  {
    title: "Idle agent among five, warm, CPU µs a second",
    part: "rest",
    row: "warm: CPU µs",
    ours: "agent",
    other: "Serf",
  },
  {
    title: "The same with `hostGraceMs: 500`",
    part: "rest",
    row: "warm: CPU µs",
    ours: "agent, grace",
    other: "Serf",
  },
  {
    title: "Pub/sub, awaited 100-byte messages a second",
    part: "channels-encrypted",
    row: "100 B, each one awaited: messages a second",
    ours: "channel",
    other: "redis",
    program: "`redis`",
  },
  {
    title: "The same with 256 in flight",
    part: "channels-encrypted",
    row: "100 B, 256 in flight: messages a second",
    ours: "channel",
    other: "redis",
    program: "`redis`",
  },
  {
    title: "Cache, 24 callers, calls a second",
    part: "cache",
    row: "calls a second, 8 at a time in each process",
    ours: "Hearsay",
    other: "`@keyv/redis`",
  },
  {
    title: "Socket.IO, 64 in flight, broadcasts a second",
    part: "socket-io",
    row: "broadcasts a second, 64 under way",
    ours: "Hearsay",
    other: "Redis adapter",
  },
  {
    title: "Rate limit, HTTP requests a second",
    part: "rate-limit",
    row: "HTTP requests a second",
    ours: "Hearsay",
    other: "`rate-limit-redis`",
  },
];
