/** The faults of a storm. Faults of processes and faults of the network follow each other in two lanes, so that they overlap. */
import type { Network } from "../network.ts";
import { now, type Plan, type Recorder } from "./events.ts";
import type { Member } from "./members.ts";
import { Random } from "./random.ts";

export interface Storm {
  readonly plan: Plan;
  readonly members: readonly Member[];
  readonly network: Network;
  readonly record: Recorder;
  /** Shortens the faults and the times between them: 1 for a storm of two minutes or more. */
  readonly scale: number;
  readonly isOver: () => boolean;
  /** Waits, but not beyond the end of the storm. */
  readonly wait: (ms: number) => Promise<void>;
}

/** Disturbs the members `i` and `j` for about `ms`, and resolves when the fault has ended. */
type Fault = (storm: Storm, i: number, j: number, ms: number) => Promise<void>;

/** The first member is never ended, so that its memory shows leaks. */
const restart =
  (by: "kill" | "leave", share: number): Fault =>
  async ({ members, wait }, i, j, ms) => {
    const member = members[i || j || 1]!;
    await member.stop(by);
    await wait(ms * share);
    member.start();
  };

const processFaults: Record<string, Fault> = {
  kill: restart("kill", 1 / 2),
  quick: restart("kill", 0),
  leave: restart("leave", 1 / 4),
  async pause({ members, wait }, i, _, ms) {
    members[i]!.signal("SIGSTOP");
    await wait(ms);
    members[i]!.signal("SIGCONT");
  },
  async busy({ members, wait }, i, j, ms) {
    await members[i]!.ask({ do: "turn", ms: j % 2 === 0 ? 800 : 200 });
    await wait(ms);
    await members[i]!.ask({ do: "turn", ms: 0 });
  },
};

const onNetwork =
  (disturb: (network: Network, i: number, j: number) => void, share = 1): Fault =>
  async ({ network, wait }, i, j, ms) => {
    disturb(network, i, j);
    await wait(ms * share);
    network.heal();
  };

const cut = (isCut: (from: number, to: number, i: number, j: number) => boolean): Fault =>
  onNetwork((network, i, j) => {
    for (const [from, sender] of network.hosts.entries())
      for (const [to, receiver] of network.hosts.entries())
        if (from !== to && isCut(from, to, i, j)) network.cut(sender, receiver);
  });

const networkFaults: Record<string, Fault> = {
  alone: cut((from, to, i) => from === i || to === i),
  split: cut((from, to, i, j) => [i, j].includes(from) !== [i, j].includes(to)),
  // A cut pair: both members still reach all others.
  link: cut((from, to, i, j) => [i, j].includes(from) && [i, j].includes(to)),
  deaf: cut((_, to, i) => to === i),
  mute: cut((from, _, i) => from === i),
  loss: onNetwork((network) => network.loseOneIn(20)),
  reset: onNetwork((network, i) => network.resetConnections(network.hosts[i]!), 1 / 10),
  nat: onNetwork((network, i) => network.forgetConnections(network.hosts[i]!), 1 / 2),
  async thin({ network, wait }, i, j, ms) {
    network.setBandwidth(network.hosts[i]!, j % 2 === 0 ? 32_000 : 125_000);
    await wait(ms);
    network.setBandwidth(network.hosts[i]!, undefined);
  },
};

export const faultKinds = Object.keys({ ...processFaults, ...networkFaults });
/** Whether members that run can be out of each other's reach during a fault. */
export const separates = (kind: string): boolean => kind === "pause" || kind in networkFaults;

export async function runFaults(storm: Storm): Promise<void> {
  await Promise.all([runLane(storm, "processes", processFaults), runLane(storm, "network", networkFaults)]);
}

async function runLane(storm: Storm, lane: string, faults: Record<string, Fault>): Promise<void> {
  const { plan, members, record, scale } = storm;
  const random = new Random(`${plan.seed} ${lane}`);
  const kinds = Object.keys(faults).filter((kind) => plan.only?.includes(kind) ?? true);
  while (kinds.length > 0 && !storm.isOver()) {
    const kind = random.pick(kinds);
    const [i, j] = [random.below(members.length), random.below(members.length)];
    // Most faults are short, and some outlast every timeout.
    const ms = Math.round(scale * (1000 + 39_000 * random.fraction() ** 2));
    const since = now();
    record({ type: "fault", kind, hosts: [i, j], ms });
    await faults[kind]!(storm, i, j, ms);
    record({ type: "healed", kind, since });
    await storm.wait(scale * (1000 + random.below(13_000)));
  }
}
