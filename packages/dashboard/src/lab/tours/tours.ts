/** The guided tours in the order of the course, as data. Each step changes the pool, lets time run up to one moment, and then describes that moment. */
import {
  defaultSettings,
  type LabAction,
  type LabSettings,
  type Milestones,
  type Moment,
  Stage,
} from "@hearsay/experiments/lab/index";
import { countText, listText, timeText } from "../model/text.ts";
import type { Frame } from "../simulator/protocol.ts";

interface TourStep {
  /** Says what the step does. It is true from the start of the step. */
  readonly text: string;
  /** Creates a new pool with these settings. Other settings are the defaults. */
  readonly pool?: Partial<LabSettings>;
  readonly actions?: readonly LabAction[];
  /** The member whose list the step shows. */
  readonly chosen?: number;
  /** Virtual time per real time. Default: automatic. */
  readonly speed?: number;
  /** Also shows the curve of the step before, and the packets of both runs. */
  readonly compares?: boolean;
  readonly until: Moment;
  /** Describes the state at that moment, with the figures of the simulation. */
  result(frame: Frame): string;
}

export interface Tour {
  readonly id: string;
  readonly title: string;
  /** Replaces the curve. `comparison`: the times of the tour's faults side by side. */
  readonly chart?: "comparison" | "none";
  readonly steps: readonly TourStep[];
}

const roundMs = defaultSettings.intervalMs;
/** A write spreads within a third of a second, which is too fast to watch. */
const keySpeed = 0.1;
const infect: readonly LabAction[] = [{ type: "infect", member: 0 }];
const cutLink: readonly LabAction[] = [{ type: "cut-link", members: [1, 3] }];
const slow: readonly LabAction[] = [{ type: "slow", members: [3, 8, 13, 18, 23, 28, 33, 38], ms: 15_000 }];
const lie: readonly LabAction[] = [{ type: "accuse", by: 4, member: 7 }];

const after = ({ story }: Frame, milestone: keyof Milestones) => timeText(story!.milestones[milestone]!);
const rounds = ({ story }: Frame, milestone: keyof Milestones = "all") =>
  `${Math.round(story!.milestones[milestone]! / roundMs)} rounds`;
const packets = ({ story }: Frame) => `${countText(story!.cost.packets)} packets`;
const first = ({ story }: Frame, stage: Stage) => `member ${story!.firstBy![stage]}`;
const having = ({ values }: Frame, value: string) => values!.filter((one) => one === value).length;
const asking = ({ goal }: Frame) =>
  `Member ${goal!.relay!.by} has received no ack, and asks members ${listText(goal!.relay!.helpers)} for indirect pings.`;

const inPoolOf = (members: number, text: string, remark: string): TourStep => ({
  text,
  pool: { mode: "push", members, fanout: 2 },
  actions: infect,
  until: "all",
  result: (frame) => `The rumour takes ${rounds(frame)}${remark}`,
});

const inMode = (mode: LabSettings["mode"], text: string): TourStep => ({
  text,
  pool: { mode, members: 1000, fanout: 1 },
  actions: infect,
  compares: mode !== "push",
  speed: 0.4,
  until: "all",
  result: (frame) => `Half know after ${rounds(frame, "half")}, and all after ${rounds(frame)} and ${packets(frame)}.`,
});

const pushInRealTime = (fanout: number, intervalMs: number): Omit<TourStep, "text" | "result"> => ({
  pool: { mode: "push", fanout, intervalMs },
  actions: infect,
  speed: 1,
  until: "all",
});

export const tours: readonly Tour[] = [
  {
    id: "epidemic",
    title: "What an epidemic is",
    steps: [
      {
        text: "Each dot is a machine with a list of all others. Member 0 gets a rumour. In each round, that member sends the rumour to two random members.",
        pool: { mode: "push", members: 40, fanout: 2 },
        actions: infect,
        until: roundMs,
        result: ({ story }) => `After one round, ${story!.knows} members have the rumour.`,
      },
      {
        text: "Every member that has the rumour does the same. So their number multiplies, as in an epidemic.",
        until: 2 * roundMs,
        result: ({ story }) => `After three rounds, ${story!.knows} members have it.`,
      },
      {
        text: "Towards the end, most messages go to members that have the rumour already.",
        until: "all",
        result: (frame) => `All 40 members have the rumour after ${rounds(frame)}.`,
      },
      {
        text: "The same again, but 30 % of all messages are lost. Each member can get the rumour from many others.",
        pool: { mode: "push", members: 40, fanout: 2, loss: 0.3 },
        actions: infect,
        compares: true,
        until: "all",
        result: (frame) => `The rumour still reaches all 40, after ${rounds(frame)}.`,
      },
    ],
  },
  {
    id: "rounds",
    title: "Why it takes log N rounds",
    steps: [
      inPoolOf(20, "A rumour in a pool of 20 members.", "."),
      { ...inPoolOf(200, "Now 200 members, ten times as many.", ": only a few more."), compares: true },
      {
        ...inPoolOf(
          2000,
          "Now 2,000 members. Each round multiplies the informed members.",
          ". The rounds grow with log N.",
        ),
        compares: true,
      },
    ],
  },
  {
    id: "modes",
    title: "Push, pull, or both",
    steps: [
      inMode(
        "push",
        "Push: in each round, every member with the rumour tells one peer. The end is slow, because most peers know already.",
      ),
      inMode(
        "pull",
        "Pull: every member without the rumour asks one peer. The end is fast, because most peers can answer. But the early questions waste packets.",
      ),
      inMode(
        "push-pull",
        "Push-pull does both in each round. It needs the fewest rounds, at the cost of the most packets per round.",
      ),
    ],
  },
  {
    id: "tuning",
    title: "Tuning fan-out and interval",
    steps: [
      {
        text: "The fan-out is the number of peers that a member tells in a round: here 1. The interval is the time between rounds: here 1 s.",
        ...pushInRealTime(1, 1000),
        result: (frame) => `All 100 members know after ${after(frame, "all")} and ${packets(frame)}.`,
      },
      {
        text: "Now the fan-out is 3. The rumour needs fewer rounds, at the cost of more packets per round.",
        ...pushInRealTime(3, 1000),
        compares: true,
        result: (frame) => `All know after ${after(frame, "all")} and ${packets(frame)}.`,
      },
      {
        text: "Now the interval is 200 ms. The same rounds take a fifth of the time, so the network carries five times the packets per second.",
        ...pushInRealTime(3, 200),
        compares: true,
        result: (frame) => `All know after ${after(frame, "all")} and the same ${packets(frame)}.`,
      },
      {
        text: "Hearsay runs the protocol SWIM, with fan-out 3 and 200 ms as defaults. Its members also forward a new rumour at once, without waiting for a round.",
        pool: { mode: "swim" },
        actions: infect,
        compares: true,
        until: "all",
        result: (frame) => `All know after ${after(frame, "all")} and ${packets(frame)}.`,
      },
    ],
  },
  {
    id: "join",
    title: "A newcomer finds the pool",
    chart: "none",
    steps: [
      {
        text: "Member 19 is new, and knows only the address of member 13. Such a first contact is called a seed.",
        pool: { members: 20, hasNewcomer: true },
        actions: [{ type: "join", member: 19, via: 13 }],
        chosen: 19,
        until: 1,
        result: () => "The newcomer lists only itself, and no other member lists the newcomer.",
      },
      {
        text: "The newcomer opens a TCP connection to the seed, and sends its list.",
        chosen: 13,
        until: "firstKnows",
        result: (frame) => `After ${after(frame, "firstKnows")}, the seed has a new row for member 19.`,
      },
      {
        text: "The seed answers with its whole list.",
        chosen: 19,
        until: { observer: 19, member: 13 },
        result: ({ list }) => `After this one exchange, the newcomer lists all ${list!.length} members.`,
      },
      {
        text: "The other members learn of the newcomer by gossip, as they learn of a rumour.",
        chosen: 8,
        until: "all",
        result: (frame) => `All 19 others list the newcomer, ${after(frame, "all")} after its start.`,
      },
      {
        text: "A seed is an ordinary member, which the newcomer needs only to join. Now the machine of member 13 fails.",
        actions: [{ type: "kill", member: 13 }],
        chosen: 19,
        until: "all",
        result: () => "The newcomer stays in the pool: it lists the seed as dead, and all other members as alive.",
      },
    ],
  },
  {
    id: "death",
    title: "A death and its detection",
    steps: [
      {
        text: "SWIM also detects failures: each second, every member pings a random peer. Grey lines show the pings while time runs.",
        pool: { members: 50 },
        until: 2000,
        result: () => "Every ping gets its ack, so no member is suspected.",
      },
      {
        text: "The machine of member 7 fails, without a last message. Soon another member pings it.",
        actions: [{ type: "kill", member: 7 }],
        until: "relay",
        result: asking,
      },
      {
        text: "The indirect pings get no ack either.",
        until: "firstSuspects",
        result: (frame) =>
          `${after(frame, "firstSuspects")} after the failure, ${first(frame, Stage.suspects)} suspects member 7.`,
      },
      {
        text: "The suspicion spreads, and then waits for some seconds, because a living member would refute it.",
        until: "firstKnows",
        result: (frame) =>
          `No refutation has come. After ${after(frame, "firstKnows")}, ${first(frame, Stage.knows)} declares it dead.`,
      },
      {
        text: "That verdict spreads like a rumour.",
        until: "all",
        result: (frame) => `All 49 others know, ${after(frame, "all")} after the failure.`,
      },
    ],
  },
  {
    id: "merge",
    title: "A merge: the higher version wins",
    chart: "none",
    steps: [
      {
        text: "Each member keeps its own list. A row has a status and a version, which SWIM calls the incarnation number.",
        pool: { members: 6 },
        chosen: 0,
        until: 1000,
        result: () => "Member 0 lists all six members as “alive v1”.",
      },
      {
        text: "Member 3 pauses and misses a ping. Each dot shows the version that its list has for member 3.",
        actions: [{ type: "pause", member: 3, ms: 4000 }],
        chosen: 0,
        until: { observer: 0, member: 3 },
        result: () => "Member 0 now has “suspect v1”. With equal versions, “suspect” replaces “alive”.",
      },
      {
        text: "Member 3 runs again and learns of the suspicion. Only a member itself may raise its version.",
        chosen: 3,
        until: { observer: 3, member: 3 },
        result: () => "The lists now disagree: member 3 has “alive v2”, and all others have “suspect v1”.",
      },
      {
        text: "Member 3 gossips its row. Each receiver compares the version in the message with the version in its list.",
        chosen: 0,
        until: { observer: 0, member: 3 },
        result: () => "The higher version wins: member 0 replaces “suspect v1” with “alive v2”.",
      },
      {
        text: "Each member whose row has changed passes the new row on.",
        chosen: 0,
        until: "clear",
        result: () => "All six lists have “alive v2” for member 3.",
      },
      {
        text: "An outdated message arrives last: member 5 sends “dead v1” about member 3 to member 0 and two others.",
        actions: [{ type: "accuse", by: 5, member: 3, version: 1 }],
        chosen: 0,
        until: 5000,
        result: () => "The receivers ignore the message. The higher version wins in any order of arrival.",
      },
    ],
  },
  {
    id: "faults",
    title: "A crash, a pause, a lost machine",
    chart: "comparison",
    steps: [
      {
        text: "The process of member 3 crashes. Its machine closes its connections and refuses new ones. The members that watch it report this.",
        pool: { members: 20, crashReports: true },
        actions: [{ type: "crash", member: 3 }],
        until: "all",
        result: (frame) => `All others list member 3 as dead after ${after(frame, "all")}.`,
      },
      {
        text: "The process of member 10 pauses for four seconds. Its connections stay open, so the others only suspect it.",
        actions: [{ type: "pause", member: 10, ms: 4000 }],
        until: "clear",
        result: (frame) =>
          `Member 10 has refuted the suspicion after ${after(frame, "clear")}, and was never declared dead.`,
      },
      {
        text: "The machine of member 16 loses power. The machine closes no connection, so the loss looks like a pause, and the others have to wait.",
        actions: [{ type: "kill", member: 16 }],
        until: "all",
        result: (frame) => `All others list member 16 as dead after ${after(frame, "all")}.`,
      },
    ],
  },
  {
    id: "indirect",
    title: "Why indirect pings",
    steps: [
      {
        text: "Only the link between members 1 and 3 is broken. Both are healthy. In this pool, one failed ping is enough for a suspicion.",
        pool: { members: 8, indirectPings: 0 },
        actions: cutLink,
        until: "firstSuspects",
        result: (frame) =>
          `After ${after(frame, "firstSuspects")}, ${first(frame, Stage.suspects)} suspects the healthy member at the other end.`,
      },
      {
        text: "The suspicion spreads, until the suspected member hears of it.",
        until: "clear",
        result: () => "That member has refuted it. The next ping over this link will cause another suspicion.",
      },
      {
        text: "The same broken link, in a pool with indirect pings.",
        pool: { members: 8, indirectPings: 3 },
        actions: cutLink,
        until: "relay",
        result: asking,
      },
      {
        text: "The helpers reach the target on other paths, and pass its ack on.",
        until: 10_000,
        result: () => "Ten seconds later, still no member was suspected.",
      },
    ],
  },
  {
    id: "refutation",
    title: "A false suspicion, refuted",
    steps: [
      {
        text: "Member 5 is alive, but its process pauses for five seconds, as on a busy machine. To the others, the pause looks like a death.",
        pool: { members: 40 },
        actions: [{ type: "pause", member: 5, ms: 5000 }],
        until: 4900,
        result: ({ story }) => `Just before member 5 runs again, ${story!.suspects} members suspect it.`,
      },
      {
        text: "Member 5 runs again, learns of the suspicion, and answers “I am alive”, with a higher incarnation number.",
        until: "clear",
        result: (frame) => `All members have cleared it, ${after(frame, "clear")} after the pause began.`,
      },
      {
        text: "Slow members also accuse others, because they see every ack too late. Eight are slow for 15 s here, and Lifeguard is off.",
        pool: { members: 40, lifeguard: false },
        actions: slow,
        until: 14_900,
        result: ({ story }) => `The slow members now list ${story!.knows} healthy members as dead.`,
      },
      {
        text: "The same with Lifeguard. A member that misses acks lowers its local health, and waits longer before it accuses a peer.",
        pool: { members: 40, lifeguard: true },
        actions: slow,
        until: 14_900,
        result: ({ story }) =>
          `At the same moment, ${story!.knows || "no"} healthy members are declared dead, and ${story!.suspects} are only suspected.`,
      },
    ],
  },
  {
    id: "partition",
    title: "A partition and its healing",
    chart: "none",
    steps: [
      {
        text: "A cable breaks, and splits the pool into sides of 12 and 8 members. Member 11 then writes the value A to a shared key.",
        // A pool with crash reports has complete Hearsay nodes, which replicate keys.
        pool: { members: 20, crashReports: true },
        actions: [
          { type: "cut", members: [17, 18, 19, 0, 1, 2, 3, 4] },
          { type: "write", member: 11, value: "A" },
        ],
        speed: keySpeed,
        until: "converged",
        result: (frame) => `The value A reaches only the ${having(frame, "A")} members of that side.`,
      },
      {
        text: "All machines still run, but no ping and no refutation crosses the gap.",
        chosen: 11,
        until: "all",
        result: (frame) => `After ${after(frame, "all")}, every member lists a part of the other side as dead.`,
      },
      {
        text: "Both sides go on working. Member 0, on the smaller side, writes the value B to the same key.",
        actions: [{ type: "write", member: 0, value: "B" }],
        speed: keySpeed,
        until: "converged",
        result: (frame) =>
          `The key has two values: ${having(frame, "A")} members read A, and ${having(frame, "B")} read B.`,
      },
      {
        text: "The cable is repaired. The two sides exchange their keys, and compare the timestamps of the two writes.",
        actions: [{ type: "heal" }],
        speed: keySpeed,
        until: "converged",
        result: (frame) =>
          `The last write wins, even against a majority: all ${having(frame, "B")} members read B. The value A is lost.`,
      },
      {
        text: "The member lists merge, too. Each member that was declared dead refutes the verdict with a higher version.",
        chosen: 11,
        until: "clear",
        result: (frame) => `${after(frame, "clear")} after the repair, every member lists all others as alive.`,
      },
    ],
  },
  {
    id: "master",
    title: "Why no master",
    steps: [
      {
        text: "Here all members send heartbeats to a master, member 0. The machine of member 7 fails.",
        pool: { mode: "central", members: 40, intervalMs: 1000 },
        actions: [{ type: "kill", member: 7 }],
        until: "all",
        result: (frame) =>
          `The master gets no more heartbeats from member 7, and has told all others after ${after(frame, "all")}.`,
      },
      {
        text: "Now the machine of the master fails.",
        actions: [{ type: "kill", member: 0 }],
        until: "all",
        result: (frame) => `All others notice that after ${after(frame, "all")}, because the master no longer answers.`,
      },
      {
        text: "Then the machine of member 14 fails. Only the master watched it.",
        actions: [{ type: "kill", member: 14 }],
        until: 15_000,
        result: () => "After 15 s no member knows, and none ever will.",
      },
      {
        text: "With SWIM, all members watch each other. The machines of members 0 and 14 fail here, too.",
        pool: { members: 40 },
        actions: [
          { type: "kill", member: 0 },
          { type: "kill", member: 14 },
        ],
        until: "all",
        result: (frame) => `All others list member 14 as dead after ${after(frame, "all")}.`,
      },
    ],
  },
  {
    id: "claims",
    title: "Only a member speaks for itself",
    steps: [
      {
        text: "Member 4 lies: it tells three others that member 7 is dead. The receivers accept the claim and pass it on.",
        pool: { members: 20 },
        actions: lie,
        until: "half",
        result: (frame) =>
          `After ${after(frame, "half")}, ${frame.story!.knows} members list the healthy member 7 as dead.`,
      },
      {
        text: "Member 7 learns of the claim and refutes it, with a higher incarnation number.",
        until: "clear",
        result: () => "All members list member 7 as alive again. But member 4 can repeat its lie at any time.",
      },
      {
        text: "The same lie in a pool with signed claims. Member 7 has not signed it, so the others take it only as a suspicion.",
        pool: { members: 20, signedClaims: true },
        actions: lie,
        until: 3000,
        result: () => "Member 7 has refuted the suspicion, and no member has declared it dead.",
      },
    ],
  },
];
