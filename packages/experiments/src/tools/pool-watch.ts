/**
 * Observes a pool from outside: changes in the nodes' member lists with their times, agreement of all lists, and traffic.
 * It reads events and member lists, and changes nothing.
 */
import type { Evidence, Machine, Swim, SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { NetworkNode, SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";

/**
 * Callbacks for changes in member lists. `subject` is the number of the node concerned; `now` is the world time in ms.
 */
interface ViewListener<N extends NetworkNode = NetworkNode> {
  suspected?(observer: N, subject: number, now: number): void;
  refuted?(observer: N, subject: number, now: number): void;
  /** `declared`: the observer's own suspicion timer expired, so the death did not come from another node's message. */
  dead?(observer: N, subject: number, now: number, declared: boolean): void;
  left?(observer: N, subject: number, now: number): void;
  /** The member is alive after having been unknown, dead or left. */
  joined?(observer: N, subject: number, now: number): void;
}

/** A pool whose machines are `Swim`, or `Serf` with `Swim` inside. */
export interface WatchedPool<M extends Machine<E> & { readonly name: string }, E extends SwimEvent | ExtendedEvent> {
  readonly world: World<M, E>;
  readonly nodes: readonly SimNode<M, E>[];
  nameOf(index: number): string;
}

/** Reports all changes in member lists to `listener` from now on. A pool can have only one listener. */
export function watchPool<M extends Machine<E> & { readonly name: string }, E extends SwimEvent | ExtendedEvent>(
  pool: WatchedPool<M, E>,
  listener: ViewListener<SimNode<M, E>>,
): void {
  const numbers = new Map<string, number>();
  const numberOf = (name: string): number => {
    while (numbers.size < pool.nodes.length) numbers.set(pool.nameOf(numbers.size), numbers.size);
    return numbers.get(name) ?? -1;
  };
  /** Evidence of the last death. It arrives directly before the event. */
  let verdict: Evidence | undefined;
  const onDead = (node: SimNode<M, E>, subject: number, now: number) => {
    listener.dead?.(node, subject, now, verdict?.type === "dead" && verdict.from === node.machine.name);
    verdict = undefined;
  };
  pool.world.onEvent = (node, happened, now) => {
    const event: SwimEvent | ExtendedEvent = happened;
    switch (event.type) {
      case "evidence":
        if (event.evidence.type === "dead") verdict = event.evidence;
        break;
      case "member-suspect":
        listener.suspected?.(node, numberOf(event.member.name), now);
        break;
      case "member-refuted":
        listener.refuted?.(node, numberOf(event.member.name), now);
        break;
      case "member-join":
        listener.joined?.(node, numberOf(event.member.name), now);
        break;
      // `Swim` reports both leaves and deaths as `member-leave`, Serf has an event for each.
      case "member-leave":
        if (event.member.state === "left") listener.left?.(node, numberOf(event.member.name), now);
        else onDead(node, numberOf(event.member.name), now);
        break;
      case "member-failed":
        onDead(node, numberOf(event.member.name), now);
        break;
    }
  };
}

/** A node whose machine is `Swim`, or contains one. */
export interface Observer {
  readonly machine: Swim | { readonly name: string; readonly swim: Swim };
}

export function swimOf(machine: Observer["machine"]): Swim {
  return "swim" in machine ? machine.swim : machine;
}

/**
 * Whether the member list of each observer contains exactly the running nodes of the pool, suspects included. The lists
 * are compared only when all counts are right.
 */
export function viewsAgree(
  pool: { living(): readonly Observer[] },
  observers: readonly Observer[] = pool.living(),
): boolean {
  const living = pool.living();
  if (observers.some(({ machine }) => swimOf(machine).aliveCount !== living.length)) return false;
  return observers.every(({ machine }) =>
    living.every((other) => {
      const state = swimOf(machine).member(other.machine.name)?.state;
      return state === "alive" || state === "suspect";
    }),
  );
}

/** Cluster sizes in the observers' member lists, in ascending order. */
export function sizesSeen(observers: readonly Observer[]): number[] {
  return observers.map(({ machine }) => swimOf(machine).aliveCount).sort((a, b) => a - b);
}

export interface Load {
  readonly packets: number;
  /** Bytes of packets and streams. */
  readonly bytes: number;
}

/** Total traffic that the nodes have sent. */
export function sent(nodes: readonly NetworkNode[]): Load {
  let packets = 0;
  let bytes = 0;
  for (const { traffic } of nodes) {
    packets += traffic.packetsSent;
    bytes += traffic.bytesSent + traffic.streamBytesSent;
  }
  return { packets, bytes };
}

/** Sum of one of the machines' counters over all nodes. A restarted machine begins at 0. */
export function counted(
  nodes: readonly Observer[],
  counter: "probes" | "probesFailed" | "suspicions" | "refutations" | "deaths",
): number {
  return nodes.reduce((sum, { machine }) => sum + swimOf(machine).counters[counter], 0);
}
