/**
 * Adapter that runs a machine of replicated data as a node of the world: each message travels in its own packet, and
 * peers are nodes by number. Membership is not measured: all nodes share one `SharedMemberList`.
 */

import type { Codec, Endpoint, Machine, Rng, Transmit } from "@hearsay/core";
import { addressOf, memberPort } from "@hearsay/sim/pools/pool";
import { indexOf, NodeEndpoint } from "@hearsay/sim/world/node-endpoint";
import { PacketMachine } from "./packet-machine.ts";

/** Common interface of the machines of replicated data. */
interface MessageMachine {
  handlePacket(from: string, bytes: Uint8Array, now: number): void;
  handleTimeout(now: number): void;
  nextDeadline(): number;
  pollTransmit(): { readonly to: string; readonly bytes: Uint8Array } | undefined;
}

export function nameOf(index: number): string {
  return `n${index}`;
}

/** Member list shared by all nodes: members by number, with their endpoints. */
export class SharedMemberList {
  readonly endpoints: NodeEndpoint[] = [];
  /** Numbers of the living members, in no particular order. */
  readonly present: number[] = [];
  readonly #places: number[] = [];

  /** Adds a member with the next number. */
  add(): NodeEndpoint {
    const index = this.endpoints.length;
    const endpoint = new NodeEndpoint(addressOf(index).join("."), memberPort, index);
    this.endpoints.push(endpoint);
    this.put(index);
    return endpoint;
  }

  /** Adds a removed member again. */
  put(index: number): void {
    this.#places[index] = this.present.push(index) - 1;
  }

  remove(index: number): void {
    const place = this.#places[index]!;
    const last = this.present.pop()!;
    if (last === index) return;
    this.present[place] = last;
    this.#places[last] = place;
  }

  /** A random member other than `self`. */
  pick(self: number, rng: Rng): string | undefined {
    if (this.present.length < 2) return undefined;
    for (;;) {
      const index = this.present[rng.below(this.present.length)]!;
      if (index !== self) return nameOf(index);
    }
  }
}

export class TransportAdapter<T extends MessageMachine> extends PacketMachine implements Machine<never> {
  readonly codec: Codec;
  readonly machine: T;
  readonly #memberList: SharedMemberList;

  constructor(machine: T, memberList: SharedMemberList, codec: Codec) {
    super();
    this.machine = machine;
    this.#memberList = memberList;
    this.codec = codec;
  }

  /** The machine has received its start time in its constructor. */
  start(): void {}

  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void {
    this.machine.handlePacket(nameOf(indexOf(from)), bytes, now);
  }

  handleTimeout(now: number): void {
    this.machine.handleTimeout(now);
  }

  pollTransmit(out: Transmit): boolean {
    const packet = this.machine.pollTransmit();
    if (packet === undefined) return false;
    out.buffer.set(packet.bytes);
    out.length = packet.bytes.length;
    out.to = this.endpointOf(packet.to);
    return true;
  }

  nextDeadline(): number {
    return this.machine.nextDeadline();
  }

  protected endpointOf(name: string): Endpoint {
    return this.#memberList.endpoints[Number(name.slice(1))]!;
  }

  pollEvent(): undefined {
    return undefined;
  }
}
