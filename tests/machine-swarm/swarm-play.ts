/** Carries out the faults of a swarm run, and ends them all when the phase with faults is over. */

import type { JoiningMachine } from "@hearsay/sim/pools/pool";
import { lanLatency } from "@hearsay/sim/world/latency";
import type { NetworkConditions } from "@hearsay/sim/world/network";
import type { History } from "./checkers/history.ts";
import { type Fault, faultText } from "./swarm-faults.ts";
import { type SwarmMember, type SwarmPool, seeds } from "./swarm-pool.ts";

/** Conditions of the network without faults. */
const sound: Required<NetworkConditions> = {
  latency: lanLatency,
  loss: 0,
  bursts: undefined,
  duplicates: 0,
  reorder: undefined,
  bandwidth: undefined,
};
/** Most members that join during a run: more would only make it longer. */
const mostNewcomers = 10;
/** Pause between the broadcasts of a burst: ms. */
const broadcastPauseMs = 15;

export class SwarmFaults<M extends JoiningMachine<E>, E> {
  readonly #pool: SwarmPool<M, E>;
  readonly #history: History;
  readonly #endMs: number;
  readonly #mostMembers: number;
  #partition: Fault | undefined;

  /** @param endMs when all faults end: world ms. */
  constructor(pool: SwarmPool<M, E>, history: History, endMs: number) {
    this.#pool = pool;
    this.#history = history;
    this.#endMs = endMs;
    this.#mostMembers = pool.members.length + mostNewcomers;
  }

  begin(fault: Fault): void {
    const { world, members } = this.#pool;
    const text = faultText(fault).replace(/^ *\S+ s {2}\S+ +/, "");
    const member = "node" in fault ? members[fault.node] : undefined;
    const concerned =
      "from" in fault ? [fault.from, fault.to].map((number) => members[number]!.name) : [member?.name ?? "*"];
    for (const name of concerned) this.#history.fault(world.now, name, fault.kind, text);
    switch (fault.kind) {
      case "loss":
      case "bursts":
      case "duplicates":
      case "reorder":
      case "latency":
      case "bandwidth": {
        world.network.set(fault.conditions);
        this.#at(fault.until, () => world.network.set({ [fault.kind]: sound[fault.kind] }));
        break;
      }
      case "one-way": {
        const from = members[fault.from]!.place;
        const to = members[fault.to]!.place;
        world.network.cut(from, to);
        this.#at(fault.until, () => world.network.mend(from, to));
        break;
      }
      case "flip-flop":
        this.#flip(fault, true);
        break;
      case "partition":
        this.#partition = fault;
        world.partition(...fault.groups.map((group) => group.map((number) => members[number]!.place)));
        this.#at(fault.until, () => {
          if (this.#partition === fault) world.partition();
        });
        break;
      case "stall":
        if (member?.place.alive) world.stall(member.place, fault.ms);
        break;
      case "block":
        if (member?.place.alive) world.block(member.place, fault.ms);
        break;
      case "clock":
        if (member) world.shiftClock(member.place, fault.ms);
        break;
      case "crash":
        if (member?.place.alive) this.#crash(member, fault);
        break;
      case "leave":
        if (member?.place.alive && !member.leaving) {
          this.#pool.leave(member);
          this.#replace(member, fault.backAfterMs);
        }
        break;
      case "stop":
        if (member?.place.alive) {
          world.stop(member.place);
          this.#replace(member, fault.backAfterMs);
        }
        break;
      case "resets":
        if (member) {
          const { place } = member;
          world.resetStreams(place, fault.way);
          this.#at(fault.until, () => world.resetStreams(place, fault.way, false));
        }
        break;
      case "join-wave":
        for (let i = 0; i < fault.count; i++) {
          this.#at(world.now + (i * fault.spreadMs) / fault.count, () => {
            if (members.length < this.#mostMembers) this.#pool.add();
          });
        }
        break;
      case "broadcast":
        for (let i = 0; member && i < fault.count; i++) {
          this.#at(world.now + i * broadcastPauseMs, () => this.#pool.broadcast(member, fault.bytes));
        }
        break;
      case "meta":
        if (member) this.#pool.updateMeta(member, new Uint8Array(fault.bytes).fill(fault.at & 0xff));
        break;
      case "unhealthy": {
        if (member === undefined) break;
        const swim = this.#pool.layer.detectorOf(member.place.machine);
        swim.setHealthy(false);
        this.#at(fault.until, () => swim.setHealthy(true));
        break;
      }
    }
  }

  /**
   * Ends all faults and restarts the members that are due to return. Returns when the last clock that was set back runs
   * again: world ms.
   */
  heal(): number {
    const { world } = this.#pool;
    world.network.set(sound);
    world.heal();
    this.#history.fault(world.now, "*", "healed");
    let at = world.now;
    for (const member of this.#pool.members) {
      if (!member.gone) this.#comeBack(member);
      if (!member.place.alive) continue;
      this.#pool.layer.detectorOf(member.place.machine).setHealthy(true);
      at = Math.max(at, member.place.lastClockMs - member.place.clockOffset);
    }
    return at;
  }

  #at(time: number, run: () => void): void {
    if (time < this.#endMs) this.#pool.world.at(time, run);
  }

  #flip(fault: Extract<Fault, { kind: "flip-flop" }>, down: boolean): void {
    const { world, members } = this.#pool;
    const from = members[fault.from]!.place;
    const to = members[fault.to]!.place;
    const over = world.now >= fault.until;
    if (down && !over) world.network.cut(from, to);
    else world.network.mend(from, to);
    if (!over) this.#at(Math.min(fault.until, world.now + fault.periodMs), () => this.#flip(fault, !down));
  }

  #crash(member: SwarmMember<M, E>, fault: Extract<Fault, { kind: "crash" }>): void {
    const memory = fault.memory ? this.#pool.knownMembersOf(member) : undefined;
    this.#pool.crash(member, fault.host);
    this.#away(member, fault.backAfterMs, () => this.#pool.restart(member, memory, fault.elsewhere));
  }

  /** Starts a new process some time after a leave or a planned stop has begun. */
  #replace(member: SwarmMember<M, E>, backAfterMs: number | undefined): void {
    this.#away(member, backAfterMs, () => {
      // A suspended process may still run.
      this.#pool.crash(member, false);
      this.#pool.restart(member, undefined, false);
    });
  }

  #away(member: SwarmMember<M, E>, backAfterMs: number | undefined, comeBack: () => void): void {
    member.comeBack = comeBack;
    member.gone = backAfterMs === undefined && member.number >= seeds;
    if (backAfterMs === undefined) return;
    this.#at(this.#pool.world.now + backAfterMs, () => {
      if (member.comeBack === comeBack) this.#comeBack(member);
    });
  }

  #comeBack(member: SwarmMember<M, E>): void {
    const { comeBack } = member;
    if (!comeBack) return;
    member.comeBack = undefined;
    this.#history.fault(this.#pool.world.now, member.name, "comes back");
    comeBack();
  }
}
