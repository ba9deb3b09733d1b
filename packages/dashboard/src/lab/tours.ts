/** The guided tours, as data. Each takes about a minute. */
import type { LabAction, LabSettings } from "@hearsay/experiments/lab/index";

export interface TourStep {
  readonly text: string;
  /** Creates a new pool with these settings. Other settings are the defaults. */
  readonly pool?: Partial<LabSettings>;
  readonly actions?: readonly LabAction[];
}

export interface Tour {
  readonly id: string;
  readonly title: string;
  readonly steps: readonly TourStep[];
}

const slowMembers = [3, 8, 13, 18, 23, 28, 33, 38];

export const tours: readonly Tour[] = [
  {
    id: "epidemic",
    title: "What an epidemic is",
    steps: [
      {
        text: "Each dot is a machine. It has a list of all the others, and no master to ask.",
        pool: { mode: "push", members: 40, fanout: 2 },
      },
      {
        text: "Member 0 gets a rumour. In each round, it sends the rumour to two random members.",
        actions: [{ type: "infect", member: 0 }],
      },
      {
        text: "Every member that has the rumour does the same. So their number multiplies in each round, as in an epidemic.",
      },
      {
        text: "Now a third of all messages is lost. The rumour still reaches all members, a few rounds later, because each of them can get it from many others.",
        pool: { mode: "push", members: 40, fanout: 2, loss: 0.3 },
        actions: [{ type: "infect", member: 0 }],
      },
    ],
  },
  {
    id: "rounds",
    title: "Why it takes log N rounds",
    steps: [
      {
        text: "20 members. Watch how long the rumour takes: about five rounds.",
        pool: { mode: "push", members: 20, fanout: 2 },
        actions: [{ type: "infect", member: 0 }],
      },
      {
        text: "200 members, ten times as many. It takes about three rounds more, not ten times as long.",
        pool: { mode: "push", members: 200, fanout: 2 },
        actions: [{ type: "infect", member: 0 }],
      },
      {
        text: "2,000 members: three more again. Each round multiplies the informed members, so the rounds grow only with the logarithm of the pool: log N.",
        pool: { mode: "push", members: 2000, fanout: 2 },
        actions: [{ type: "infect", member: 0 }],
      },
    ],
  },
  {
    id: "death",
    title: "A death and its detection",
    steps: [
      {
        text: "Each second, every member pings a random other one, and gets an ack. These are the grey lines.",
        pool: { members: 50 },
      },
      { text: "The machine of member 7 fails, without a last message.", actions: [{ type: "kill", member: 7 }] },
      {
        text: "A member that pings it gets no ack. It asks three others to try. They fail too, so it suspects member 7, and the suspicion spreads.",
      },
      {
        text: "A suspicion waits for some seconds, because a living member would object. Member 7 does not. It is declared dead, and a tenth of a second later all others know.",
      },
    ],
  },
  {
    id: "indirect",
    title: "Why indirect pings",
    steps: [
      {
        text: "Only the link between members 2 and 6 is broken. Both are healthy. In this pool, one failed ping is enough for a suspicion.",
        pool: { members: 8, indirectPings: 0 },
        actions: [{ type: "cut-link", members: [2, 6] }],
      },
      {
        text: "Soon one of the two pings the other and gets no ack. Then the whole pool suspects a healthy member, which has to refute this, again and again.",
      },
      {
        text: "Now with indirect pings. A member without an ack asks three others to ping for it. They reach the target, and no member is suspected.",
        pool: { members: 8, indirectPings: 3 },
        actions: [{ type: "cut-link", members: [2, 6] }],
      },
    ],
  },
  {
    id: "refutation",
    title: "A false suspicion, refuted",
    steps: [
      {
        text: "Member 5 is alive, but its process stands still for five seconds, as on a busy machine. To the others, this looks like a death.",
        pool: { members: 40 },
        actions: [{ type: "pause", member: 5, ms: 5000 }],
      },
      {
        text: "When it runs again, it learns that it is suspected. It answers “I am alive” with a higher incarnation number, and is cleared.",
      },
      {
        text: "Slow members also accuse others, because they see every ack too late. Eight are slow here, and Lifeguard is off: healthy members are declared dead.",
        pool: { members: 40, lifeguard: false },
        actions: [{ type: "slow", members: slowMembers, ms: 15_000 }],
      },
      {
        text: "The same with Lifeguard. A member that misses acks first doubts itself: it waits longer before it accuses another one.",
        pool: { members: 40, lifeguard: true },
        actions: [{ type: "slow", members: slowMembers, ms: 15_000 }],
      },
    ],
  },
  {
    id: "partition",
    title: "A partition and its healing",
    steps: [
      {
        text: "A cable breaks, and the network falls into two parts. All machines still run.",
        pool: { members: 40 },
        actions: [{ type: "cut", members: Array.from({ length: 16 }, (_, i) => i) }],
      },
      { text: "Each side declares the other one dead, and goes on working with the members that it reaches." },
      {
        text: "The cable is mended. Members try their dead ones again now and then. One contact is enough: the two exchange their lists, and gossip does the rest.",
        actions: [{ type: "heal" }],
      },
    ],
  },
  {
    id: "master",
    title: "Why no master",
    steps: [
      {
        text: "Here all members send heartbeats to a master, member 0. Member 7 dies. The master misses its heartbeats and reports the death to the others.",
        pool: { mode: "central", members: 40, intervalMs: 1000 },
        actions: [{ type: "kill", member: 7 }],
      },
      {
        text: "Now the master dies. The others notice it, because it no longer answers.",
        actions: [{ type: "kill", member: 0 }],
      },
      {
        text: "Then member 9 dies. No member will ever know, because only the master watched it.",
        actions: [{ type: "kill", member: 9 }],
      },
      {
        text: "With SWIM, all members watch each other. Member 0 is dead here too, and the death of member 9 is found all the same.",
        pool: { members: 40 },
        actions: [
          { type: "kill", member: 0 },
          { type: "kill", member: 9 },
        ],
      },
    ],
  },
  {
    id: "claims",
    title: "Only a member speaks for itself",
    steps: [
      {
        text: "Member 4 lies: it tells three others that member 7 is dead. They believe it and pass it on, so most of the pool gives up a healthy member.",
        pool: { members: 20 },
        actions: [{ type: "accuse", by: 4, member: 7 }],
      },
      {
        text: "Member 7 learns of this and objects, with a higher incarnation number. It is back, but member 4 can lie again at any time.",
      },
      {
        text: "The same lie in a pool with signed claims. Each member signs what it says about itself, and the others believe nothing else. Member 7 stays on all lists.",
        pool: { members: 20, signedClaims: true },
        actions: [{ type: "accuse", by: 4, member: 7 }],
      },
    ],
  },
];
