/**
 * One roll-out of the firmware experiment, played twice: by the experiment's model, and by real devices and a real gateway in a test
 * pool whose links have the model's speed, delay and loss.
 */
import { Rng } from "@hearsay/core";
import { DeviceRollout, type DeviceRolloutOptions } from "@hearsay/experiments/firmware/device-rollout";
import type { NetworkNode } from "@hearsay/sim/world/sim-node";
import { Streams } from "@hearsay/sim/world/streams";
import type { Device } from "hearsay";
import { Inode } from "../../packages/hearsay/src/test-pool/memory-disk.ts";
import { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

const minute = 60_000;
const longestMinutes = 12 * 60;

/** The defaults of the experiment. */
export const defaults: DeviceRolloutOptions = {
  devices: 1000,
  size: 20_000_000,
  periodMs: 10 * minute,
  awakeMs: minute,
  powered: 0.2,
  churn: 0.01,
  loss: 0.02,
  linkBytes: 125_000,
  publisherBytes: 12_500_000,
  stages: [0.01, 1],
  gateMs: 60 * minute,
  failing: 0,
};

export interface Outcome {
  /** Until the first stage has passed or failed. */
  readonly decidedMin: number;
  /** Until 99 % of the devices run the image, or after a rollback none. */
  readonly doneMin: number;
  /** Means over the devices. */
  readonly receivedMb: number;
  readonly sentOnMainsMb: number;
  readonly sentOnBatteryMb: number;
  readonly gatewaySentMb: number;
  readonly gatewayReceivedMb: number;
}

/** What both fleets tell after each minute. */
interface Course {
  step(): Promise<{ readonly stage: number; readonly isBack: boolean; readonly updated: number }>;
}

async function minutesOf(course: Course, devices: number): Promise<Pick<Outcome, "decidedMin" | "doneMin">> {
  let decidedMin = 0;
  for (let doneMin = 1; doneMin <= longestMinutes; doneMin++) {
    const { stage, isBack, updated } = await course.step();
    if (stage > 0 || isBack) decidedMin ||= doneMin;
    if (isBack ? updated === 0 : updated >= 0.99 * devices) return { decidedMin, doneMin };
  }
  throw new Error(`the roll-out has not ended after ${longestMinutes} minutes`);
}

const meanMb = (bytes: readonly number[]) => bytes.reduce((sum, one) => sum + one, 0) / bytes.length / 1e6;

function trafficOf(devices: readonly { isPowered: boolean; sent: number; received: number }[]) {
  const sent = (isPowered: boolean) =>
    meanMb(devices.filter((one) => one.isPowered === isPowered).map((one) => one.sent));
  return {
    receivedMb: meanMb(devices.map((one) => one.received)),
    sentOnMainsMb: sent(true),
    sentOnBatteryMb: sent(false),
  };
}

export async function playModel(options: DeviceRolloutOptions, seed: number): Promise<Outcome> {
  const rollout = new DeviceRollout(options, new Rng(seed));
  const { fleet } = rollout;
  fleet.run(options.periodMs);
  rollout.start();
  const step = async () => {
    rollout.step();
    return { stage: rollout.marks!.stage, isBack: rollout.marks!.takenBack !== undefined, updated: rollout.updated };
  };
  return {
    ...(await minutesOf({ step }, options.devices)),
    ...trafficOf(
      Array.from(fleet.sent, (sent, i) => ({ isPowered: fleet.isPowered(i), sent, received: fleet.received[i]! })),
    ),
    gatewaySentMb: fleet.publisher.sentBytes / 1e6,
    gatewayReceivedMb: fleet.publisher.receivedBytes / 1e6,
  };
}

/** One direction of a round trip: ms. */
const oneWayMs = 50;
const segmentBytes = 1460;
const headerBytes = 40;
/** Packets without data that one side of a TCP connection sends: SYN, ACK and FIN. */
const connectionBytes = 3 * headerBytes;

/** The link of one machine. Its times are those from which each direction is free: virtual ms. */
class Link {
  sent = 0;
  received = 0;
  sendsAt = 0;
  receivesAt = 0;
}

/**
 * Gives each machine one link for all its connections. Chunks pass a link one after the other, and small messages do not wait for
 * them. An upload ends when its chunk has arrived. Returns the links by address, and a function that undoes the changes.
 */
function shapeLinks({ world }: MemoryPool, gateway: string, options: DeviceRolloutOptions) {
  const { loss, linkBytes, publisherBytes } = options;
  const links = new Map<string, Link>();
  const linkAt = (address: string) => links.get(address) ?? links.set(address, new Link()).get(address)!;
  const speedAt = ({ endpoint }: NetworkNode) => (endpoint.address === gateway ? publisherBytes : linkBytes);
  // Mathis, Semke, Mahdavi, Ott 1997, equation 3.
  const tcpBytes = (1000 * segmentBytes * Math.sqrt(1.5 / loss)) / (2 * oneWayMs);
  let lastDelayMs = 0;
  world.network.segmentDelay = () => oneWayMs;
  world.network.streamDelay = (from, to, payload, now) => {
    if (payload === 0) return (lastDelayMs = oneWayMs);
    const bytes = (payload + headerBytes * Math.ceil(payload / segmentBytes) + connectionBytes) / (1 - loss);
    const [sender, receiver] = [linkAt(from.endpoint.address), linkAt(to.endpoint.address)];
    sender.sent += bytes;
    receiver.received += bytes;
    let endsAt = now + (1000 * bytes) / Math.min(tcpBytes, linkBytes);
    if (payload > 4 * segmentBytes) {
      sender.sendsAt = Math.max(now, sender.sendsAt) + (1000 * bytes) / speedAt(from);
      receiver.receivesAt = Math.max(now, receiver.receivesAt) + (1000 * bytes) / speedAt(to);
      endsAt = Math.max(endsAt, sender.sendsAt, receiver.receivesAt);
    }
    return (lastDelayMs = endsAt - now + oneWayMs);
  };
  const { answer } = Streams.prototype;
  Streams.prototype.answer = function (node, { onEnd, ...reply }) {
    lastDelayMs = 0;
    answer.call(this, node, reply);
    if (onEnd) world.at(world.now + lastDelayMs, onEnd);
  };
  return { linkAt, [Symbol.dispose]: () => void Object.assign(Streams.prototype, { answer }) };
}

/** Lets all copies of the image share their memory. A device writes only chunks that it has checked, and reads only those. */
function shareImage(image: Buffer): Disposable {
  const { write } = Inode.prototype;
  Inode.prototype.write = function (bytes, position) {
    if (bytes.length > 10_000) this.data = image;
    else write.call(this, bytes, position);
  };
  return { [Symbol.dispose]: () => void Object.assign(Inode.prototype, { write }) };
}

export async function playDevices(options: DeviceRolloutOptions, seed: number): Promise<Outcome> {
  const { devices: count, periodMs, awakeMs, powered, churn, failing, stages, gateMs } = options;
  const rng = new Rng(seed);
  const image = Buffer.from(Uint8Array.from({ length: options.size }, () => rng.below(256)).buffer);
  using _image = shareImage(image);
  await using pool = new MemoryPool(seed, undefined, true);
  await pool.start([{ devices: true, disk: { "/firmware": image } }]);
  const gateway = pool.nodes[0]!;
  using links = shapeLinks(pool, gateway.address, options);
  let made = 0;
  const add = async (isPowered: boolean) => {
    const isFailing = rng.float() < failing;
    const one = { isPowered, version: "1", device: undefined as unknown as Device, link: new Link() };
    const firmware = {
      version: "1",
      apply: (version: string) => void Object.assign(one, { version }),
      isHealthy: () => one.version === "1" || !isFailing,
    };
    const power = isPowered ? "mains" : "battery";
    // The wake-up times follow from the names, and should be as random as those of real names.
    const name = `device-${made++}-${rng.uint32()}`;
    one.device = await pool.addDevice({ name, periodMs, awakeMs, power, rollouts: { firmware } });
    await pool.until(() => one.device.isAwake);
    one.link = links.linkAt(pool.world.nodes.at(-1)!.endpoint.address);
    return one;
  };
  const fleet: Awaited<ReturnType<typeof add>>[] = [];
  for (let i = 0; i < count; i++) fleet.push(await add(rng.float() < powered));
  await pool.until(gateway.publishFile("/firmware", { version: "2" }));
  // The model begins with devices that know their peers.
  await pool.advance(2 * periodMs);
  const atGateway = links.linkAt(gateway.address);
  for (const link of [atGateway, ...fleet.map((one) => one.link)]) Object.assign(link, { sent: 0, received: 0 });
  await pool.advance(periodMs);
  await pool.until(
    gateway.rollouts.start("firmware", "2", { stages, healthy: 0.95, forMs: gateMs, atLeast: 20, requireFiles: false }),
  );
  const step = async () => {
    await pool.advance(minute);
    for (const [i, { device, isPowered }] of fleet.entries()) {
      if (rng.float() >= churn / 60) continue;
      pool.crash(device, { powerCut: true });
      fleet[i] = await add(isPowered);
    }
    const { stage, phase } = (await gateway.rollouts.status("firmware"))!;
    return { stage: stage - 1, isBack: phase === "back", updated: fleet.filter((one) => one.version === "2").length };
  };
  return {
    ...(await minutesOf({ step }, count)),
    ...trafficOf(fleet.map(({ isPowered, link }) => ({ isPowered, ...link }))),
    gatewaySentMb: atGateway.sent / 1e6,
    gatewayReceivedMb: atGateway.received / 1e6,
  };
}

/** The mean figures of several seeds. */
export async function meanOf(play: typeof playModel, options: DeviceRolloutOptions, seeds: number): Promise<Outcome> {
  const sums: Record<string, number> = {};
  for (let seed = 1; seed <= seeds; seed++) {
    for (const [name, value] of Object.entries(await play(options, seed)))
      sums[name] = (sums[name] ?? 0) + value / seeds;
  }
  return sums as unknown as Outcome;
}

/** The figures in which the model differs from the devices by more than a fifth. */
export function differences(model: Outcome, devices: Outcome): string[] {
  return (Object.keys(devices) as (keyof Outcome)[])
    .filter((name) => !(Math.abs(model[name] / devices[name] - 1) <= 0.2))
    .map((name) => `${name}: model ${model[name]}, devices ${devices[name]}`);
}
