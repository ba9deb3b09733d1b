// @ts-check
/** The benchmarks whose results stand in the pages, and the rows that the README summarises. */

/** The arguments of `node` for each part. A page shows a part between `<!-- figures: NAME -->` and `<!-- /figures -->`.
 *  @type {Readonly<Record<string, string>>} */
export const parts = {
  crash: "bench/crash.mjs",
  "crash-patterns": "bench/crash-patterns.mjs",
  verdicts: "bench/verdict-matrix.mjs --sizes 20",
  routing: "bench/routing.mjs",
  hosts: "bench/hosts.mjs unplug",
  "hosts-100": "bench/hosts.mjs unplug --large",
  "hosts-routing": "bench/hosts.mjs routing",
  "hosts-large": "bench/hosts-sim.mjs large",
  "hosts-pauses": "bench/hosts.mjs pauses",
  "hosts-faults": "bench/hosts-sim.mjs faults",
  "hosts-loss": "bench/hosts-sim.mjs loss --only-on",
  "hosts-heavy-loss": "bench/hosts-sim.mjs loss --percent 20 --seeds 1",
  "hosts-rest": "bench/hosts.mjs rest",
  "hosts-agents": "bench/hosts.mjs agents",

  memberlist: "bench/run.mjs cluster",
  rush: "bench/run.mjs rush",
  thousand: "bench/thousand.mjs",
  "pool-costs": "bench/pool-costs.mjs",
  codec: "bench/run.mjs codec",

  channels: "bench/channels.mjs",
  "channels-nats": "bench/channels.mjs --with nats --runs 3 --ms 400",
  "channels-ten": "bench/channels.mjs --with redis --subscribers 10 --ms 400",
  "channels-encrypted": "bench/channels.mjs --with redis --encrypt --runs 3 --ms 400",
  "quiet-channels": "bench/quiet-channels.mjs",
  connections: "bench/connections.mjs",
  "socket-io": "bench/socket-io.mjs",
  "socket-io-rooms": "bench/socket-io-rooms.mjs",
  "socket-io-deploy": "bench/socket-io-deploy.mjs",
  "rate-limit": "bench/rate-limit.mjs",
  "rate-limit-memory": "--expose-gc bench/rate-limit.mjs --memory",
  cache: "bench/cache.mjs",

  requests: "bench/requests.mjs",
  overload: "bench/overload.mjs",
  events: "bench/events.mjs",
  "event-rate": "bench/event-rate.mjs",
  files: "bench/content-speed.mjs",
  "files-capped": "bench/content.mjs",
  state: "--expose-gc bench/state.mjs",
  "old-pool": "bench/old-pool.mjs --tenfold --million",
  visitors: "bench/visitors.mjs",
  leave: "bench/leave.mjs",

  package: "bench/package.mjs",
  rest: "bench/rest.mjs",
  sidecar: "bench/sidecar.mjs",
  scrape: "bench/scrape.mjs --n 1000",
  identity: "bench/identity.mjs",
  dashboard: "bench/dashboard.mjs",
  sim: "bench/sim.mjs",
  lab: "bench/lab.mjs",
};

const redisChannels = ["channels", "channels-ten", "channels-encrypted"];

/** The block `headline`. Each entry gives the range over all rows of its parts whose first cell matches `rows`. `ours` and `other` name
 *  the columns of Hearsay and of the other program, if there is one. `load` selects rows by their second cell. */
export const headlines = [
  {
    title: "Crashed process, until all of 10 to 100 members know, ms",
    parts: ["crash"],
    rows: /^\d+ members$/,
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "Lost machine with `hostGraceMs: 500`, until all of 10 to 100 members know, ms",
    parts: ["hosts", "hosts-100"],
    rows: /^(10|100) members$/,
    ours: "Hearsay",
    other: "Serf",
  },
  {
    title: "1,000 members start at once on two cores, until all list all, s",
    parts: ["thousand"],
    rows: /^start: until/,
    ours: "Hearsay, 1000",
  },
  {
    title: "Tenfold overload of requests, channels or Socket.IO: served, % of capacity",
    parts: ["overload"],
    rows: /^(requests|channel|socket\.io)$/,
    load: "10 ×",
    ours: "served, % of capacity",
  },
  {
    title: "Tenfold overload: event loop delay, p99, ms",
    parts: ["overload"],
    rows: /^(requests|channel|socket\.io)$/,
    load: "10 ×",
    ours: "turns, p99, ms",
  },
  {
    title: "CPU time at rest, one member per process, µs a second",
    parts: ["hosts-rest"],
    rows: /, 1 in a process$/,
    ours: "option off",
    other: "CPU µs, memberlist",
    program: "memberlist",
  },
  {
    title: "CPU time at rest with `hostGraceMs: 500`, µs a second",
    parts: ["hosts-rest"],
    rows: /, 1 in a process$/,
    ours: "option on",
    other: "CPU µs, memberlist",
    program: "memberlist",
  },
  {
    title: "Channels, messages a second: 100 B to 10 kB, 2 to 10 subscribers, awaited or pipelined",
    parts: redisChannels,
    rows: /messages a second$/,
    ours: "channel",
    other: "Redis",
  },
  {
    title: "Channels, median latency, µs",
    parts: redisChannels,
    rows: /median latency/,
    ours: "channel",
    other: "Redis",
  },
  {
    title: "Socket.IO, broadcasts or messages to rooms a second",
    parts: ["socket-io", "socket-io-rooms"],
    rows: /^(broadcasts|messages) a second/,
    ours: "Hearsay",
    other: "Redis adapter",
  },
  {
    title: "Rate limit, HTTP requests a second",
    parts: ["rate-limit"],
    rows: /^HTTP requests a second/,
    ours: "Hearsay",
    other: "`rate-limit-redis`",
  },
];
