// @ts-check
/** Plays many devices in one process, with the messages and decisions of real devices: check-in, announcement, reboot, report. No files. */
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { MessageType } from "@hearsay/core";
import { homeGateway } from "@hearsay/fleet/devices/node/home-gateway";
import { decodeGreetingReply, encodeDeviceRequest } from "@hearsay/fleet/devices/protocol/messages";
import { decodeDeviceOrder, encodeDeviceReport } from "@hearsay/fleet/rollouts/protocol/device-messages";
import {
  afterCheck,
  afterInstalling,
  restoredState,
  versionToInstall,
  whileInstalling,
} from "@hearsay/fleet/rollouts/protocol/device-part";

/**
 * @typedef {import("@hearsay/fleet/rollouts/protocol/device-part").DeviceState} DeviceState
 * @typedef {{ name: string, gatewayPort: number, state: DeviceState }} Device
 * @typedef {object} FleetOptions
 * @property {string} rollout
 * @property {number} count
 * @property {number} periodMs
 * @property {number} rebootMs shorter than the period
 * @property {ReadonlyMap<string, number>} gateways their ports on 127.0.0.1, by name
 * @property {import("@hearsay/wire").MemberlistCodec} codec
 */

const tickMs = 100;
/** The time for which a real device waits for its gateway. */
const answerMs = 5000;

export class PlayedFleet {
  counts = { requests: 0, unanswered: 0, postponed: 0, installed: 0 };
  #options;
  /** @type {Device[]} */
  #devices;

  constructor(/** @type {FleetOptions} */ options) {
    const { count, gateways } = options;
    const state = afterCheck(restoredState("1", undefined), undefined);
    this.#options = options;
    this.#devices = Array.from({ length: count }, (_, i) => {
      const name = `meter-${i}`;
      return { name, gatewayPort: Number(gateways.get(homeGateway(name, [...gateways.keys()]))), state };
    });
  }

  /** Wakes the devices, evenly spread over the period, until the process ends. */
  start() {
    const { count, periodMs } = this.#options;
    const began = performance.now();
    let wakeUps = 0;
    setInterval(() => {
      const due = (count * (performance.now() - began)) / periodMs;
      for (; wakeUps < due; wakeUps++) void this.#wake(/** @type {Device} */ (this.#devices[wakeUps % count]));
    }, tickMs);
  }

  async #wake(/** @type {Device} */ device) {
    const order = await this.#report(device, device.state);
    const version = order && versionToInstall(device.state, order);
    if (!order || version === undefined) return;
    const announced = whileInstalling(device.state, version, order);
    const answer = await this.#report(device, announced);
    if (answer?.version !== version) {
      this.counts.postponed++;
      return;
    }
    await sleep(this.#options.rebootMs);
    this.counts.installed++;
    device.state = afterCheck(afterInstalling(announced), undefined);
    await this.#report(device, device.state);
  }

  /** Resolves to the gateway's order, or to undefined without an answer.
   *  @param {Device} device
   *  @param {DeviceState} state */
  async #report({ name, gatewayPort }, state) {
    const { rollout, periodMs } = this.#options;
    const sender = { name, port: 0, schedule: { wokeAt: 0, awakeMs: periodMs / 10, periodMs } };
    const report = encodeDeviceReport({ name: rollout, periodMs, report: state.report });
    const request = encodeDeviceRequest(sender, { kind: "greeting", isHomeSilent: true, peers: [], report }, 0);
    this.counts.requests++;
    const body = await this.#exchange(gatewayPort, request);
    const reply = body && decodeGreetingReply(body, 0);
    if (!reply) this.counts.unanswered++;
    return reply && decodeDeviceOrder(reply.orders);
  }

  /** One request on a TCP connection of its own.
   *  @param {number} port
   *  @param {Uint8Array} payload
   *  @returns {Promise<Uint8Array | undefined>} */
  #exchange(port, payload) {
    const { codec } = this.#options;
    const reader = codec.streamReader(false);
    return new Promise((resolve) => {
      const socket = connect(port, "127.0.0.1");
      socket.setTimeout(answerMs, () => socket.destroy());
      socket.on("error", () => resolve(undefined));
      socket.on("close", () => resolve(undefined));
      socket.on("data", (/** @type {Buffer} */ data) => {
        const message = reader.push(data);
        if (!message) return;
        if ("type" in message && message.type === MessageType.user) resolve(message.payload.slice());
        socket.destroy();
      });
      socket.write(codec.encodeStream({ type: MessageType.user, payload }, true));
    });
  }
}
