/** A few complete machines that know each other, without a simulated world. For tests only. */
import { type Codec, type Endpoint, lanConfig, Rng, type StreamMessage, type StreamRequest } from "@hearsay/core";
import type { ExtendedEvent, ExtendedOptions, ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { createCodec } from "@hearsay/wire";
import { Facade } from "./facade.ts";

export const endpointOf = (n: number): Endpoint => ({ address: `10.0.0.${n}`, port: 7946 });

/** Their packets and streams arrive at once. */
export class Network {
  now = 0;
  /** Called with each event, and whenever time has passed. */
  onEvent = (_n: number, _event: ExtendedEvent): void => {};
  onTime = (): void => {};
  readonly machines: Facade[] = [];
  readonly events: ExtendedEvent[][] = [];
  readonly streams: StreamRequest[] = [];
  /** Machines whose packets are lost, in both directions. */
  readonly cutOff = new Set<number>();
  /** Streams that wait for a later reply: the machine that asks, and its number. */
  readonly #waiting = new Map<string, readonly [asking: number, id: number]>();

  add(settings: Partial<ExtensionSettings> | undefined, tags = {}, more: Partial<ExtendedOptions> = {}): Facade {
    const n = this.machines.length;
    const machine = new Facade({
      name: `n${n}`,
      addr: Uint8Array.of(10, 0, 0, n),
      port: 7946,
      config: lanConfig,
      rng: new Rng(n),
      tags,
      codec: codecWithReceivers(),
      ...(settings && { extensions: { wallOffsetMs: 1.79e12, generation: 1, counterGeneration: n, ...settings } }),
      ...more,
    });
    this.machines.push(machine);
    this.events.push([]);
    machine.start(this.now);
    if (n > 0) machine.join(endpointOf(0), this.now);
    this.run(2000);
    return machine;
  }

  run(ms: number): void {
    for (const end = this.now + ms; this.now < end; this.now += 20) {
      for (const machine of this.machines) if (machine.nextDeadline() <= this.now) machine.handleTimeout(this.now);
      this.onTime();
      this.settle();
    }
  }

  settle(): void {
    for (let i = 0, isBusy = true; isBusy && i < 1000; i++) {
      isBusy = false;
      for (const n of this.machines.keys()) if (this.#poll(n)) isBusy = true;
    }
  }

  /** The latest event of a type. */
  last<T extends ExtendedEvent["type"]>(n: number, type: T): Extract<ExtendedEvent, { readonly type: T }> | undefined {
    return this.events[n]!.findLast((event) => event.type === type) as Extract<ExtendedEvent, { readonly type: T }>;
  }

  #poll(n: number): boolean {
    const machine = this.machines[n]!;
    const [from, { now }] = [endpointOf(n), this];
    let isBusy = false;
    const out = { buffer: new Uint8Array(1400), length: 0, to: endpointOf(0) };
    while (machine.pollTransmit(out)) {
      isBusy = true;
      if (!this.cutOff.has(n)) this.#at(out.to)?.handlePacket(from, out.buffer.subarray(0, out.length), now);
      // The bytes are only borrowed: a machine that keeps them has others now.
      out.buffer.fill(0xee);
    }
    for (let stream = machine.pollStream(); stream; stream = machine.pollStream()) {
      isBusy = true;
      this.streams.push(stream);
      const to = this.#at(stream.to);
      const payload = to && machine.streamPayload(stream.id, now);
      const message = payload && (to.codec.streamReader(true).push(payload) as StreamMessage);
      const reply = message && to.handleStreamRequest(from, message, now);
      if (reply?.later !== undefined) this.#waiting.set(`${to!.name} ${reply.later}`, [n, stream.id]);
      else if (!reply?.hold) this.#reply(n, stream.id, reply?.bytes);
    }
    for (let late = machine.pollStreamAnswer(); late; late = machine.pollStreamAnswer()) {
      isBusy = true;
      const waiting = this.#waiting.get(`${machine.name} ${late.id}`);
      if (waiting) this.#reply(...waiting, late.bytes);
      late.onEnd?.();
    }
    for (let event = machine.pollEvent(); event; event = machine.pollEvent()) {
      this.events[n]!.push(event);
      this.onEvent(n, event);
    }
    return isBusy;
  }

  #at({ address }: Endpoint): Facade | undefined {
    const n = Number(address.split(".")[3]);
    return this.cutOff.has(n) ? undefined : this.machines[n];
  }

  #reply(n: number, id: number, bytes: Uint8Array | undefined): void {
    const machine = this.machines[n]!;
    if (bytes) machine.handleStreamReply(id, machine.codec.streamReader(false).push(bytes) as StreamMessage, this.now);
    else machine.handleStreamEnd(id, undefined, this.now);
  }
}

/** While encryption is introduced, the form of a message depends on its receiver. */
function codecWithReceivers(): Codec {
  const codec = createCodec({ compression: false });
  const encodeStream = codec.encodeStream.bind(codec);
  codec.encodeStream = (message, initiator, to) => {
    if (to === undefined) throw new Error("the receiver of a stream message is missing");
    return encodeStream(message, initiator, to);
  };
  return codec;
}
