/** A member that answers devices: it names gateways and other devices to them, and sends them files. */

import { type Endpoint, emptyBytes, formatEndpoint, Rng } from "@hearsay/core";
import type { StatePort } from "@hearsay/features/state/node/state-port";
import { filePrefix } from "@hearsay/features/state/protocol/config/reserved-keys";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import { ConditionLog } from "@hearsay/node/log/condition-log";
import type { Host } from "@hearsay/node/port/feature";
import { crc32 } from "@hearsay/wire";
import type { FileCalls } from "../../files/node/file-calls.ts";
import { type DeviceKeys, expectedPeriodMs } from "../protocol/device-keys.ts";
import { DeviceTable } from "../protocol/device-table.ts";
import type { DeviceRequestEvent } from "../protocol/extension.ts";
import {
  type DeviceRequest,
  type DeviceSender,
  decodeDeviceRequest,
  encodeGreetingReply,
} from "../protocol/messages.ts";
import { UploadWindow } from "../protocol/upload-window.ts";
import { DeviceUploads, filesReply } from "./device-uploads.ts";
import type { GatewayDuty, MakeGatewayDuty } from "./duties.ts";
import { homeGateway } from "./home-gateway.ts";
import { SharedNames } from "./shared-names.ts";
import { longestSharedPeriodMs, sharePeriod } from "./shared-periods.ts";

export interface GatewayContext extends Pick<Host, "machine" | "commands" | "platform" | "logger" | "hasJoined"> {
  readonly files: FileCalls;
  readonly keys: DeviceKeys;
  readonly state: StatePort;
}

/** Other gateways, and devices that are awake, in a reply to a greeting. */
const gatewaysNamed = 3;
const devicesNamed = 8;
/** Time for which the checksum of the published files is kept: ms. */
const checksumMs = 1000;

export class DeviceGateway {
  readonly #context: GatewayContext;
  readonly #rng: Rng;
  readonly #table: DeviceTable;
  readonly #duty: GatewayDuty | undefined;
  readonly #conditions: ConditionLog;
  readonly #names = new SharedNames();
  readonly #window = new UploadWindow();
  #uploads: DeviceUploads | undefined;
  #checksum = { value: 0, at: Number.NEGATIVE_INFINITY };

  constructor(context: GatewayContext, makeDuty: MakeGatewayDuty | undefined) {
    this.#context = context;
    this.#rng = new Rng(context.platform.newRng().uint32());
    this.#table = new DeviceTable(this.#rng);
    this.#conditions = new ConditionLog(context.logger, () => this.#now);
    context.keys.sharedPeriodMs = () => longestSharedPeriodMs(context.state);
    this.#duty = makeDuty?.(() => this.#gateways());
  }

  onRequest(event: DeviceRequestEvent): void {
    const { id, from, body } = event;
    const { commands, machine } = this.#context;
    if (commands.closed) return;
    const now = this.#now;
    const decoded = decodeDeviceRequest(body, now);
    if (decoded === undefined) {
      commands.run(() => {
        machine.scope.answer(id, undefined);
        machine.scope.drop("extension-malformed", from);
      });
      return;
    }
    const { sender, request } = decoded;
    const place = { address: from.address, port: sender.port };
    if (sender.port > 0) this.#table.set(place, sender.schedule, now);
    this.#answer(event, sender, place, request).catch((error: unknown) => {
      if (commands.closed) return;
      const problem = error instanceof Error ? error.message : String(error);
      this.#conditions.warn("device-unanswered", problem, { err: error }, `cannot respond to devices: ${problem}`);
      void this.#send(id, undefined, emptyBytes);
    });
  }

  close(): void {
    this.#duty?.close();
  }

  get #now(): number {
    return this.#context.platform.scheduler.time.now();
  }

  async #answer({ id, key }: DeviceRequestEvent, sender: DeviceSender, place: Endpoint, request: DeviceRequest) {
    if (request.kind === "greeting") {
      await this.#send(id, await this.#greet(sender, place, request, key), emptyBytes);
      return;
    }
    // It may not know the published files yet. The device asks another gateway.
    if (!this.#context.hasJoined()) return this.#send(id, undefined, emptyBytes);
    const service = await this.#context.files.serve();
    if (request.kind === "files") {
      await service.publications.check();
      await this.#send(id, filesReply(service, this.#filesChecksum(), request.name, request.version), emptyBytes);
      return;
    }
    const peer = place.port > 0 ? formatEndpoint(place) : "";
    this.#uploads ??= new DeviceUploads(service, (address) => this.#table.isAwake(address, this.#now), this.#rng);
    const slots = this.#window.slotsFor(sender.name, sender.schedule.awakeMs);
    // The machine copies the chunk, so its buffer can be reused.
    this.#uploads.answer(peer, request, (head, data) => this.#send(id, head, data).then(() => true), slots);
  }

  async #greet(
    { name, schedule }: DeviceSender,
    place: Endpoint,
    request: Extract<DeviceRequest, { kind: "greeting" }>,
    key: Uint8Array | undefined,
  ): Promise<Uint8Array> {
    const { machine, keys } = this.#context;
    const gateways = this.#gateways();
    const home = homeGateway(name, gateways);
    const isHome = home === machine.name || request.isHomeSilent;
    const others = gateways.filter((other) => other !== machine.name && other !== home);
    const named = home === machine.name ? [] : [home];
    if (isHome) this.#checkName(name, place.address);
    else this.#duty?.onGuest(name);
    if (isHome) keys.note(name, key, schedule.periodMs, this.#now);
    else keys.forget(name);
    // After an error, such as a full map, the next check-in tries again.
    if (key) sharePeriod(this.#context.state, expectedPeriodMs(schedule.periodMs)).catch(() => {});
    while (named.length < gatewaysNamed && others.length > 0) {
      named.push(others.splice(this.#rng.below(others.length), 1)[0]!);
    }
    const peers = named.flatMap((gateway) => {
      const endpoint = machine.serf.member(gateway)?.endpoint;
      return endpoint ? [{ endpoint, schedule: undefined }] : [];
    });
    return encodeGreetingReply(
      {
        isHome,
        isGateway: true,
        files: this.#filesChecksum(),
        orders: (isHome && (await this.#duty?.onReport(name, request.report))) || emptyBytes,
        peers: [...peers, ...this.#table.pick(devicesNamed, place, this.#now)],
      },
      this.#now,
    );
  }

  #checkName(name: string, address: string): void {
    const addresses = this.#names.note(name, address, this.#now);
    if (addresses === undefined) return;
    const text = `multiple devices share the name ${name} (at ${addresses.join(", ")}) and are counted as one; delete device.json in each device's folder, or give each its own -name`;
    this.#conditions.warn("device-name-shared", name, { device: name, addresses }, text);
  }

  #gateways(): readonly string[] {
    const { machine } = this.#context;
    return [machine.name, ...machine.scope.peers.living(Capability.devices)];
  }

  /** Changes when a file is published or withdrawn, whatever the order of the keys. */
  #filesChecksum(): number {
    if (this.#now - this.#checksum.at < checksumMs) return this.#checksum.value;
    let value = 0;
    for (const { key, value: manifest } of this.#context.state.reservedEntries()) {
      if (key.startsWith(filePrefix)) value ^= crc32(manifest);
    }
    this.#checksum = { value: value >>> 0, at: this.#now };
    return this.#checksum.value;
  }

  #send(id: number, head: Uint8Array | undefined, data: Uint8Array): Promise<void> {
    const { commands, machine } = this.#context;
    return new Promise((resolve) => {
      if (commands.closed) resolve();
      else commands.run(() => machine.scope.answer(id, head, data, resolve));
    });
  }
}
