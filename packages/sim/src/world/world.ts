/**
 * The simulated world: a virtual clock, protocol machines at addresses, the network between them, and faults of processes
 * and hosts. It drives any protocol machine (`Machine` in `@hearsay/core`) as sockets and timers would, and jumps from
 * one event to the next. All random numbers come from one seed: the same seed and the same calls give the same history,
 * byte for byte.
 *
 *   const world = new World<Swim, SwimEvent>({ seed: 1 });
 *   const a = world.add(machineA, endpointA);
 *   world.act(a, (machine, now) => machine.join(endpointB, now));
 *   world.runUntil(() => a.machine.aliveCount === 2, 10_000);
 *
 * A machine processes a message in no virtual time, unless it is stalled or blocked.
 */
import { type Endpoint, type Machine, Rng, type Transmit } from "@hearsay/core";
import { AddressBook } from "./address-book.ts";
import { DeliveryQueue } from "./delivery-queue.ts";
import { Digest, type TrafficListener } from "./digest.ts";
import { type Fidelity, type FidelityName, fidelity, type Packet } from "./fidelity.ts";
import { Network, type NetworkConditions } from "./network.ts";
import { Clocks, Ledger, type NetworkNode, SimNode } from "./sim-node.ts";
import { type StopNotice, Streams } from "./streams.ts";
import { WakeQueue } from "./wake-queue.ts";

export interface WorldOptions {
  readonly seed: number;
  readonly network?: NetworkConditions;
  /** Default "bytes". */
  readonly fidelity?: FidelityName;
  /** Keep a checksum of the whole history, to compare runs. Default false. */
  readonly digest?: boolean;
  /** Sees all traffic, in place of the checksum. */
  readonly traffic?: TrafficListener;
  /**
   * Receive buffer of each socket: bytes held while the process does not read. Default 4 MiB: memberlist asks for 2 MiB,
   * and Linux doubles the value.
   */
  readonly inboxBytes?: number;
}

/** `from` and `to` are indexes of nodes. `arrivesAt` is undefined for a lost packet. */
export type RouteListener = (
  from: number,
  to: number,
  packet: Packet,
  sentAt: number,
  arrivesAt: number | undefined,
) => void;

/** Memory that the kernel charges to the receive buffer for each packet, in addition to its payload: bytes. */
const packetOverheadBytes = 800;

export class World<M extends Machine<E>, E> {
  readonly seed: number;
  readonly network: Network;
  readonly fidelity: Fidelity;
  readonly digest: Digest | undefined;
  /** All nodes that were ever added, by index. */
  readonly nodes: SimNode<M, E>[] = [];
  /** Called for each event of each machine after the machine has returned, before the node's own `onEvent`. */
  onEvent: ((node: SimNode<M, E>, event: E, now: number) => void) | undefined;
  /** Called for each packet that is sent, even if it is lost. For checkers and traces; it slows the run down. */
  onPacket: ((from: SimNode<M, E>, to: Endpoint, packet: Packet, bytes: number, now: number) => void) | undefined;
  /** Called for each packet that leaves a node for another one, with the fate of the packet. For pictures. */
  onRoute: RouteListener | undefined;
  readonly #traffic: TrafficListener | undefined;
  readonly #deliveries = new DeliveryQueue();
  readonly #wakes = new WakeQueue();
  readonly #streams: Streams<M, E>;
  readonly #inboxLimit: number;
  readonly #addresses = new AddressBook();
  readonly #out: Transmit;
  readonly #clocks = new Clocks();
  readonly #ledger = new Ledger();
  /** By node: its machine. */
  readonly #machines: M[] = [];
  /** By node: whether it runs, is neither stalled nor blocked, and has the world's time. Every packet reads it. */
  readonly #isPlain: boolean[] = [];
  /** By node: the time of `holdTimers`. */
  readonly #timersHeldUntil = new Map<number, number>();
  #now = 0;
  #serial = 0;

  constructor(options: WorldOptions) {
    this.seed = options.seed;
    this.fidelity = fidelity(options.fidelity ?? "bytes");
    this.network = new Network(new Rng(options.seed).fork("network"), options.network);
    this.digest = options.digest ? new Digest() : undefined;
    this.#traffic = options.traffic ?? this.digest;
    this.#inboxLimit = options.inboxBytes ?? 4 * 1024 * 1024;
    this.#out = {
      buffer: new Uint8Array(this.fidelity.codec.maxPacketBytes),
      length: 0,
      to: { address: "", port: 0 },
    };
    this.#streams = new Streams<M, E>({
      now: () => this.#now,
      network: this.network,
      traffic: this.#traffic,
      ledger: this.#ledger,
      find: (to) => this.find(to),
      at: (time, run) => this.at(time, run),
      run: (node, command) => this.act(node, command),
    });
  }

  /** Virtual time since the start: ms. */
  get now(): number {
    return this.#now;
  }

  /** Number of packets in transit and scheduled actions. */
  get pending(): number {
    return this.#deliveries.length;
  }

  /** Adds a machine at an unused address and starts it, by `start` if given. */
  add(
    machine: M,
    endpoint: Endpoint,
    options: { readonly zone?: number; readonly start?: (machine: M, now: number) => void } = {},
  ): SimNode<M, E> {
    this.#addresses.set(this.nodes.length, endpoint);
    const node = new SimNode<M, E>(this.nodes.length, machine, endpoint, options.zone ?? 0, this.#clocks, this.#ledger);
    this.nodes.push(node);
    this.#setMachine(node);
    this.act(node, options.start ?? ((m, now) => m.start(now)));
    return node;
  }

  /**
   * Gives the node's host another address, as DHCP may. Packets to the old address are lost. The machine is not notified.
   */
  readdress(node: SimNode<M, E>, endpoint: Endpoint): void {
    this.#addresses.set(node.index, endpoint);
    this.#streams.moved(node);
    node.endpoint = endpoint;
  }

  /** The node at an address, alive or not. */
  find(endpoint: Endpoint): SimNode<M, E> | undefined {
    const index = this.#addresses.nodeAt(endpoint);
    return index < 0 ? undefined : this.nodes[index];
  }

  /**
   * Runs a command on a node's machine at the node's own time, then sends its output and reports its events. The node
   * must run.
   */
  act<T>(node: SimNode<M, E>, command: (machine: M, now: number) => T): T {
    const result = command(node.machine, this.#clockFor(node.index));
    this.#drain(node.index);
    return result;
  }

  /** Runs an action at a given world time; a time in the past counts as now. */
  at(time: number, run: () => void): void {
    this.#deliveries.pushAction(Math.max(time, this.#now), ++this.#serial, run);
  }

  // Faults and restarts

  /**
   * Ends the process without a graceful leave. Its host then refuses connections; with `host`, the host goes down too and
   * answers nothing.
   */
  crash(node: SimNode<M, E>, options: { readonly host?: boolean } = {}): void {
    this.#end(node, options.host !== true);
  }

  /**
   * Stops the process as planned (SIGTERM): its machine's stop notice goes to the nodes that watch it, then it ends like in a
   * crash. A suspended process stops as soon as it runs again.
   */
  stop(node: SimNode<M, E>): void {
    if (!node.alive) return;
    const until = Math.max(node.stalledUntil, node.blockedUntil);
    if (until <= this.#now) {
      const now = this.#clockFor(node.index);
      this.#end(node, true, (to) => node.machine.stopNotice?.(now, to));
      return;
    }
    const { generation } = node;
    this.at(until, () => {
      if (node.generation === generation) this.stop(node);
    });
  }

  #end(node: SimNode<M, E>, hostUp: boolean, notice?: StopNotice): void {
    node.alive = false;
    node.hostUp = hostUp;
    this.#updateIsPlain(node);
    this.#wakes.set(node.index, Number.POSITIVE_INFINITY, 0);
    this.#streams.processEnded(node, notice);
  }

  /** Starts a new process at the address of an ended one. */
  restart(node: SimNode<M, E>, machine: M, start: (machine: M, now: number) => void = (m, now) => m.start(now)): void {
    if (node.alive) this.crash(node);
    node.machine = machine;
    node.alive = true;
    node.hostUp = true;
    node.generation++;
    node.stalledUntil = Number.NEGATIVE_INFINITY;
    node.blockedUntil = Number.NEGATIVE_INFINITY;
    node.inboxBytes = 0;
    node.inboxOpensAt = Number.NEGATIVE_INFINITY;
    node.outboxOpensAt = Number.NEGATIVE_INFINITY;
    node.held = false;
    this.#timersHeldUntil.delete(node.index);
    this.#clocks.lastClockMs[node.index] = Number.NEGATIVE_INFINITY;
    this.#setMachine(node);
    this.act(node, start);
  }

  /** Suspends the process for `ms`: its socket buffers arriving packets, and its timers fire late. */
  stall(node: SimNode<M, E>, ms: number): void {
    const until = this.#now + ms;
    if (until <= node.stalledUntil) return;
    node.hold(this.#now);
    node.stalledUntil = until;
    this.#updateIsPlain(node);
    const { generation } = node;
    // Expired timers run before buffered packets, as in an event loop.
    this.at(until, () => {
      if (node.alive && node.generation === generation && node.stalledUntil === until) this.#wake(node.index);
    });
  }

  /**
   * Delays all incoming and outgoing messages for `ms` while timers run on: the slow message processing that Lifeguard's
   * experiments use.
   */
  block(node: SimNode<M, E>, ms: number): void {
    node.hold(this.#now);
    node.blockedUntil = Math.max(node.blockedUntil, this.#now + ms);
    this.#updateIsPlain(node);
  }

  /** Delays the node's timers for `ms`, while messages pass. */
  holdTimers(node: SimNode<M, E>, ms: number): void {
    this.#timersHeldUntil.set(node.index, this.#now + ms);
  }

  /**
   * Shifts the node's clock by `ms`: forward, as after a suspended host, or back. A clock that is set back stands still
   * until the world has caught up.
   */
  shiftClock(node: SimNode<M, E>, ms: number): void {
    node.clockOffset += ms;
    this.#updateIsPlain(node);
    if (node.alive) this.#reschedule(node.index);
  }

  /** Splits the network: only nodes of the same group reach each other. Nodes in no group form one more group. */
  partition(...groups: readonly (readonly SimNode<M, E>[])[]): void {
    for (const node of this.nodes) node.partition = 0;
    for (const [i, group] of groups.entries()) {
      for (const node of group) node.partition = i + 1;
    }
    this.network.uneven();
  }

  /**
   * Removes partitions, cut links, firewalls, and the loss rates of single nodes and links. The network's global conditions
   * stay.
   */
  heal(): void {
    this.network.heal(this.nodes);
  }

  /**
   * Puts a firewall before the node that answers TCP connections with resets, and closes the open ones: those `into` the node,
   * or those `from` it to others. Packets pass. `on` false removes it, like `heal`.
   */
  resetStreams(node: SimNode<M, E>, way: "into" | "from", on = true): void {
    if (way === "into") node.resetsInto = on;
    else node.resetsFrom = on;
    if (on) this.#streams.reset(node, way);
  }

  // Time

  /** Runs for `ms`. */
  run(ms: number): void {
    this.#runTo(this.#now + ms);
  }

  /**
   * Runs until `done` holds, at most for `limitMs`. `done` is called after every event, or only every `everyMs`. Returns
   * the elapsed time in ms, or undefined when the limit was reached.
   */
  runUntil(done: () => boolean, limitMs: number, everyMs = 0): number | undefined {
    const start = this.#now;
    const end = start + limitMs;
    if (everyMs > 0) {
      while (!done()) {
        if (this.#now >= end) return undefined;
        this.#runTo(Math.min(end, this.#now + everyMs));
      }
      return this.#now - start;
    }
    while (!done()) {
      if (!this.#step(end)) {
        this.#now = end;
        return undefined;
      }
    }
    return this.#now - start;
  }

  /** Advances to the next event. False when no event is left. */
  step(): boolean {
    return this.#step(Number.POSITIVE_INFINITY);
  }

  #runTo(end: number): void {
    while (this.#step(end)) {
      // `#step` does the work.
    }
    this.#now = end;
  }

  #step(end: number): boolean {
    const { first } = this.#deliveries;
    const wakeAt = this.#wakes.time;
    const isWakeFirst =
      first === undefined || wakeAt < first.at || (wakeAt === first.at && this.#wakes.serial < first.serial);
    if (isWakeFirst) {
      if (wakeAt > end || wakeAt === Number.POSITIVE_INFINITY) return false;
      if (wakeAt > this.#now) this.#now = wakeAt;
      this.#onWake(this.#wakes.node);
      return true;
    }
    if (first.at > end) return false;
    const delivery = this.#deliveries.pop();
    if (delivery.at > this.#now) this.#now = delivery.at;
    if (delivery.run !== undefined) {
      const { run } = delivery;
      this.#deliveries.release(delivery);
      run();
      return true;
    }
    const { from, to, bytes } = delivery;
    const packet = delivery.packet!;
    this.#deliveries.release(delivery);
    if (this.#isPlain[to]) this.#deliver(from, to, packet, bytes);
    else this.#arrive(this.nodes[from]!, this.nodes[to]!, packet, bytes, false);
    return true;
  }

  // Packets

  #send(from: number, to: Endpoint, packet: Packet, bytes: number): void {
    this.#ledger.sent(from, bytes);
    if (this.onPacket !== undefined) this.onPacket(this.nodes[from]!, to, packet, bytes, this.#now);
    const target = this.#addresses.nodeAt(to);
    this.#traffic?.packet(this.#now, from, target, bytes);
    if (target < 0) {
      this.network.drops.nobody++;
      return;
    }
    if (!this.#isPlain[from] && this.nodes[from]!.held)
      this.#sendWhenUnblocked(this.nodes[from]!, target, packet, bytes);
    else this.#route(from, target, packet, bytes);
  }

  #sendWhenUnblocked(from: SimNode<M, E>, to: number, packet: Packet, bytes: number): void {
    if (from.blockedUntil <= this.#now) {
      this.#route(from.index, to, packet, bytes);
      return;
    }
    // All packets that a block holds back share one release time, so that a longer block keeps their order.
    if (from.outboxOpensAt <= this.#now) from.outboxOpensAt = from.blockedUntil;
    const { generation } = from;
    this.at(from.outboxOpensAt, () => {
      if (from.alive && from.generation === generation) this.#sendWhenUnblocked(from, to, packet, bytes);
    });
  }

  #route(from: number, to: number, packet: Packet, bytes: number): void {
    const { network } = this;
    const copies = network.route(this.nodes[from]!, this.nodes[to]!, bytes, this.#now);
    if (this.onRoute !== undefined) {
      this.onRoute(from, to, packet, this.#now, copies === 0 ? undefined : network.arrivals[0]);
    }
    for (let i = 0; i < copies; i++) {
      this.#deliveries.pushPacket(network.arrivals[i]!, ++this.#serial, from, to, packet, bytes);
    }
  }

  #arrive(from: NetworkNode, to: SimNode<M, E>, packet: Packet, bytes: number, waited: boolean): void {
    if (waited) to.inboxBytes -= bytes + packetOverheadBytes;
    if (!to.alive) return;
    if (to.held) {
      const heldUntil = Math.max(to.stalledUntil, to.blockedUntil);
      if (heldUntil > this.#now) {
        this.#buffer(from, to, packet, bytes, heldUntil);
        return;
      }
      to.held = false;
      this.#updateIsPlain(to);
    }
    this.#deliver(from.index, to.index, packet, bytes);
  }

  #deliver(from: number, to: number, packet: Packet, bytes: number): void {
    this.#ledger.received(to, bytes);
    const machine = this.#machines[to]!;
    this.fidelity.deliver(machine as Machine<unknown>, this.#addresses.endpoints[from]!, packet, this.#clockFor(to));
    this.#drain(to);
  }

  /** Recomputes `#isPlain` after a change of the node. */
  #updateIsPlain(node: SimNode<M, E>): void {
    this.#isPlain[node.index] = node.alive && !node.held && node.clockOffset === 0;
  }

  /** Records the node's current machine. */
  #setMachine(node: SimNode<M, E>): void {
    this.#machines[node.index] = node.machine;
    const { maxPacketBytes } = node.machine.codec;
    if (maxPacketBytes > this.#out.buffer.length) this.#out.buffer = new Uint8Array(maxPacketBytes);
    this.#updateIsPlain(node);
  }

  #buffer(from: NetworkNode, to: SimNode<M, E>, packet: Packet, bytes: number, until: number): void {
    const cost = bytes + packetOverheadBytes;
    if (to.inboxBytes + cost > this.#inboxLimit) {
      this.network.drops.inbox++;
      return;
    }
    to.inboxBytes += cost;
    // As for outgoing packets: one shared release time, so that a longer stall keeps the order.
    if (to.inboxOpensAt <= this.#now) to.inboxOpensAt = until;
    const { generation } = to;
    this.at(to.inboxOpensAt, () => {
      if (to.generation === generation) this.#arrive(from, to, packet, bytes, true);
    });
  }

  // Machines

  /** The node's own time: ms. It never runs backwards. */
  #clockFor(node: number): number {
    const now = this.#now + this.#offset(node);
    const { lastClockMs } = this.#clocks;
    if (now <= lastClockMs[node]!) return lastClockMs[node]!;
    lastClockMs[node] = now;
    return now;
  }

  #offset(node: number): number {
    return this.#isPlain[node] ? 0 : this.nodes[node]!.clockOffset;
  }

  #onWake(node: number): void {
    if (!this.#isPlain[node] && this.nodes[node]!.held && this.nodes[node]!.stalledUntil > this.#now) {
      // The action that `stall` has scheduled wakes the machine.
      this.#wakes.set(node, Number.POSITIVE_INFINITY, 0);
      return;
    }
    const deadline = this.#machines[node]!.nextDeadline();
    const offset = this.#offset(node);
    // The machine's deadline has moved to a later time since it was scheduled.
    if (deadline - offset > this.#now) {
      this.#wakes.set(node, deadline - offset, ++this.#serial);
      return;
    }
    const heldUntil = this.#timersHeldUntil.get(node);
    if (heldUntil !== undefined && heldUntil > this.#now) {
      this.#wakes.set(node, heldUntil, ++this.#serial);
      return;
    }
    // Subtracting and adding the clock offset may have rounded the time to just below the deadline.
    const { lastClockMs } = this.#clocks;
    if (deadline > lastClockMs[node]! && deadline <= this.#now + offset + 1e-6) lastClockMs[node] = deadline;
    this.#wake(node);
  }

  #wake(node: number): void {
    this.#machines[node]!.handleTimeout(this.#clockFor(node));
    this.#drain(node);
  }

  #drain(node: number): void {
    const machine = this.#machines[node]!;
    const out = this.#out;
    const frameDeadline = machine.takeFrameDeadline?.();
    const mustPoll = frameDeadline === undefined || frameDeadline - this.#offset(node) < this.#wakes.timeOf(node);
    if (mustPoll) {
      while (machine.pollTransmit(out)) this.#send(node, out.to, this.fidelity.take(out), out.length);
      this.#streams.drain(node, machine, this.nodes);
    }
    if (machine.connections?.hasOutput) this.#streams.writeSoon(this.nodes[node]!);
    for (let event = machine.pollEvent(); event !== undefined; event = machine.pollEvent()) {
      this.onEvent?.(this.nodes[node]!, event, this.#now);
      if (this.#clocks.anyListener) this.nodes[node]!.onEvent?.(event, this.#now);
    }
    if (this.#clocks.anyListener) this.nodes[node]!.onDrained?.(!mustPoll);
    if (mustPoll) this.#reschedule(node);
  }

  /** Schedules the machine's next deadline. Moving a queue entry costs less than waking a machine too early. */
  #reschedule(node: number): void {
    if (!this.#isPlain[node] && !this.nodes[node]!.alive) return;
    const time = this.#machines[node]!.nextDeadline() - this.#offset(node);
    if (time !== this.#wakes.timeOf(node)) this.#wakes.set(node, time, ++this.#serial);
  }
}
