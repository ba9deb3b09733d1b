// @ts-check
/** The benchmarks whose results stand in the pages, and the rows that the README repeats. */

/** The arguments of `node` for each part. A page shows a part between `<!-- figures: NAME -->` and `<!-- /figures -->`.
 *  @type {Readonly<Record<string, string>>} */
export const parts = {
  crash: "bench/crash.mjs",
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
  codec: "bench/run.mjs codec",

  channels: "bench/channels.mjs",
  "channels-nats": "bench/channels.mjs --with nats --runs 3 --ms 400",
  "channels-ten": "bench/channels.mjs --subscribers 10 --ms 400",
  "channels-encrypted": "bench/channels.mjs --encrypt --runs 3 --ms 400",
  connections: "bench/connections.mjs",
  "socket-io": "bench/socket-io.mjs",
  "socket-io-rooms": "bench/socket-io-rooms.mjs",
  "rate-limit": "bench/rate-limit.mjs",
  "rate-limit-memory": "--expose-gc bench/rate-limit.mjs --memory",

  requests: "bench/requests.mjs",
  events: "bench/events.mjs",
  "event-rate": "bench/event-rate.mjs",
  files: "bench/content-speed.mjs",
  "files-capped": "bench/content.mjs",
  state: "--expose-gc bench/state.mjs",
  leave: "bench/leave.mjs",

  package: "bench/package.mjs",
  rest: "bench/rest.mjs",
  sidecar: "bench/sidecar.mjs",
  scrape: "bench/scrape.mjs --n 200",
  identity: "bench/identity.mjs",
  dashboard: "bench/dashboard.mjs",
  sim: "bench/sim.mjs",
  lab: "bench/lab.mjs",
};

/** The block `headline`. Each entry names a row of a part by its first cell, and the columns of Hearsay and of the other program.
 *  The table also needs a column `ratio`. */
export const headlines = [
  {
    title: "Crashed process, until all of 100 members know, ms",
    part: "crash",
    row: "100 members",
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "Lost machine with `hostGraceMs: 500`, until all of 10 members know, ms",
    part: "hosts",
    row: "10 members",
    ours: "Hearsay",
    other: "Serf",
  },
  {
    title: "CPU time at rest in a raw pool of 100, µs per node and second",
    part: "memberlist",
    row: "at rest: CPU µs per node and second",
    ours: "Hearsay",
    other: "memberlist",
  },
  {
    title: "Channels, 2 subscribers: pipelined messages of 100 bytes a second (higher is better)",
    part: "channels",
    row: "100 B, 256 in flight: messages a second",
    ours: "channel",
    other: "Redis",
  },
  {
    title: "Channels, 2 subscribers: median latency, µs",
    part: "channels",
    row: "100 B at rest: median latency, µs",
    ours: "channel",
    other: "Redis",
  },
];
