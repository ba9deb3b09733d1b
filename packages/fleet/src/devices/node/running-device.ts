/** A running device: checks the calls of the program, and owns the parts that do the work. */

import { randomBytes } from "node:crypto";
import { emptyBytes, Rng } from "@hearsay/core";
import type { Logger } from "@hearsay/node/api/api";
import type { CallOptions } from "@hearsay/node/api/cancellation";
import { abortable, closedError, throwIfAborted } from "@hearsay/node/api/errors";
import { onAbort, type StopListening } from "@hearsay/node/api/on-abort";
import { SafeEmitter } from "@hearsay/node/events/safe-emitter";
import { callOptions } from "@hearsay/node/options/call-options";
import type { Hardware } from "@hearsay/node/platform/hardware";
import type { FetchOptions, PoolFile, RemoveOptions } from "../../files/node/file-api.ts";
import { checkFetch, checkRemove } from "../../files/node/file-checks.ts";
import { FileService } from "../../files/node/file-service.ts";
import { PeerBook } from "../protocol/peer-book.ts";
import type { ConnectionParts } from "./connection.ts";
import type { Device, DeviceEventMap, DevicePower, DeviceStats } from "./device-api.ts";
import type { DeviceContext } from "./device-context.ts";
import { readDevice, saveDevice } from "./device-file.ts";
import { deviceFileNetwork } from "./device-file-network.ts";
import { DeviceNetwork } from "./device-network.ts";
import { checkPower, type DeviceSettings } from "./device-options.ts";
import { deviceRequests } from "./device-requests.ts";
import type { DeviceDuty, OpenDuty, OrdersContext } from "./duties.ts";
import { FileLookup } from "./file-lookup.ts";
import { Greetings } from "./greetings.ts";
import { isOtherMachine, joined, nameOfCopy } from "./hardware.ts";
import { SleepCycle } from "./sleep-cycle.ts";
import { SleepSchedule } from "./sleep-schedule.ts";

/** Shortest time between two writes of the known peers, because flash memory wears out: ms. */
const saveMs = 3_600_000;

interface DeviceParts extends ConnectionParts {
  readonly logger: Logger | undefined;
  readonly signal: AbortSignal | undefined;
  readonly openDuty: OpenDuty;
}

export class RunningDevice extends SafeEmitter<DeviceEventMap> implements Device {
  readonly name: string;
  readonly #hardware: Hardware;
  readonly #context: DeviceContext;
  #stopAbortListener: StopListening | undefined;
  readonly #lifetime = new AbortController();
  readonly #greetings: Greetings;
  readonly #lookup: FileLookup;
  #files!: FileService;
  #cycle!: SleepCycle;
  #duty: DeviceDuty | undefined;
  #wakeUps = 0;
  /** The sum of the times awake that have ended, and the start of the present one: ms. */
  #awake: { readonly ms: number; readonly since?: number } = { ms: 0 };
  #savedAt = Number.NEGATIVE_INFINITY;
  #closing: Promise<void> | undefined;

  /** @throws NodeError FILE_STORAGE, ROLLOUT, ABORTED */
  static async start(settings: DeviceSettings, parts: DeviceParts): Promise<RunningDevice> {
    const { platform, logger, signal } = parts;
    const { time } = platform.scheduler;
    const { folder } = settings.files;
    const saved =
      folder === undefined ? undefined : await readDevice(folder, time.wallNow() - time.now(), platform.disk);
    const found = await platform.hardware();
    const isCopy = saved?.hardware !== undefined && isOtherMachine(saved.hardware, found);
    const savedName = isCopy ? nameOfCopy(saved.name, found) : saved?.name;
    const hardware = saved?.hardware && !isCopy ? joined(saved.hardware, found) : found;
    const name = settings.isNamed ? settings.name : (savedName ?? `device-${randomBytes(8).toString("hex")}`);
    if (isCopy && !settings.isNamed) {
      const text = `${folder} was copied from another device (${saved.name}); this device has been renamed to ${name}`;
      logger?.warn({ device: name }, text);
    }
    const device = new RunningDevice(name, saved?.port ?? 0, hardware, settings, parts);
    await device.#openFiles();
    try {
      device.#duty = await parts.openDuty({ device, settings, platform, logger, awakeMs: () => device.#awakeMs });
      throwIfAborted(signal, "starting");
    } catch (error) {
      await device.#files.close();
      throw error;
    }
    for (const manifest of device.#files.stored()) device.#lookup.learn(manifest);
    const { book, schedule } = device.#context;
    // The gateway that has answered last is the last one in the file, and the first one to be asked.
    book.merge(saved?.peers.toReversed() ?? [], schedule.announced);
    device.#stopAbortListener = onAbort(signal, () => void device.close());
    const isKnown = saved?.name === name && JSON.stringify(saved.hardware) === JSON.stringify(hardware);
    if (!isKnown) await device.#save();
    if (settings.periodMs > 0 && !device.#isClosed) void device.#cycle.wake();
    return device;
  }

  private constructor(name: string, port: number, hardware: Hardware, settings: DeviceSettings, parts: DeviceParts) {
    super();
    this.#hardware = hardware;
    const { platform, logger } = parts;
    const rng = new Rng(platform.newRng().uint32());
    const schedule = new SleepSchedule(name, settings);
    this.name = name;
    this.#context = {
      name,
      settings,
      platform,
      time: platform.scheduler.time,
      logger,
      rng,
      schedule,
      book: new PeerBook(rng),
      network: new DeviceNetwork(name, port, settings, parts, schedule),
      closed: this.#lifetime.signal,
    };
    this.#greetings = new Greetings(this.#context, {
      report: () => this.#duty?.report() ?? emptyBytes,
      onOrders: (orders, exchange) => this.#obey(orders, exchange),
      onEarlier: () => this.#cycle.onChange(),
    });
    this.#lookup = new FileLookup(this.#context, this.#greetings, (file) => this.#files.publications.list(file));
  }

  async #openFiles(): Promise<void> {
    const network = deviceFileNetwork(this.#context, {
      published: () => this.#lookup.known(),
      isNeeded: (file, version) => this.#duty?.needs(file, version) ?? false,
    });
    this.#files = await FileService.open(network, this.#context.settings.files, (file) => {
      this.emit("file-progress", file);
      this.#cycle.onChange();
    });
    this.#files.pause();
    this.#cycle = new SleepCycle(this.#context, {
      greetings: this.#greetings,
      files: this.#files,
      onRequest: deviceRequests(this.#context, this.#greetings, this.#files),
      onAwake: () => {
        this.#wakeUps++;
        this.#awake = { ms: this.#awakeMs, since: this.#context.time.now() };
        this.emit("awake");
      },
      onAsleep: async () => {
        this.#awake = { ms: this.#awakeMs };
        if (this.#context.time.now() - this.#savedAt > saveMs) await this.#save();
        this.emit("asleep");
      },
    });
  }

  get power(): DevicePower {
    return this.#context.schedule.power;
  }

  get isAwake(): boolean {
    return this.#context.network.isOpen;
  }

  setPower(power: DevicePower): void {
    this.#context.schedule.power = checkPower(power);
    this.#cycle.onChange();
  }

  async wake(options?: CallOptions): Promise<void> {
    const { signal } = callOptions("device.wake", options);
    this.#requireOpen();
    await abortable(this.#cycle.wake(), signal, "waking up");
  }

  async fetchFile(name: string, options?: FetchOptions): Promise<PoolFile> {
    const { version, pin, signal } = checkFetch(name, options);
    return this.#cycle.stayAwakeFor(async () => {
      await this.#lookup.find(name, version, signal);
      return this.#files.fetch(name, version, pin, signal);
    });
  }

  async files(options?: CallOptions): Promise<PoolFile[]> {
    const { signal } = callOptions("files", options);
    this.#requireOpen();
    if (this.isAwake) await abortable(this.#lookup.lookUp("", undefined), signal, "listing files");
    this.#requireOpen();
    return this.#files.list();
  }

  async removeFile(name: string, options?: Pick<RemoveOptions, "version" | "signal">): Promise<void> {
    const { version } = checkRemove(name, options);
    this.#requireOpen();
    await this.#files.remove(name, version, false);
  }

  stats(): DeviceStats {
    const { book, network } = this.#context;
    const { drops, ...requests } = network.stats;
    const { lastContact } = this.#greetings;
    return {
      wakeUps: this.#wakeUps,
      ...requests,
      lastContact,
      gateways: book.gateways().length,
      peers: book.size,
      drops,
    };
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#stopAbortListener?.();
    this.#lifetime.abort();
    await this.#cycle.close();
    await this.#files.close();
    await this.#save();
  }

  get #awakeMs(): number {
    const { ms, since } = this.#awake;
    return since === undefined ? ms : ms + this.#context.time.now() - since;
  }

  get #isClosed(): boolean {
    return this.#lifetime.signal.aborted;
  }

  #requireOpen(): void {
    if (this.#isClosed) throw closedError();
  }

  #obey(orders: Uint8Array, exchange: OrdersContext["exchange"]): void {
    const context = { exchange, signal: this.#lifetime.signal };
    this.#cycle
      .stayAwakeFor(async () => this.#duty?.onOrders(orders, context))
      .catch((error: unknown) => {
        if (!this.#isClosed)
          this.#context.logger?.error({ err: error }, `failed to process the gateway's instructions: ${String(error)}`);
      });
  }

  async #save(): Promise<void> {
    const { book, logger, network, platform, settings, time } = this.#context;
    const { folder } = settings.files;
    if (folder === undefined) return;
    this.#savedAt = time.now();
    const offsetMs = time.wallNow() - time.now();
    const device = { name: this.name, port: network.port, hardware: this.#hardware, peers: book.all() };
    try {
      await saveDevice(folder, offsetMs, device, platform.disk);
    } catch (error) {
      const text = `${folder}: cannot save the device name and gateway list: ${String(error)}`;
      logger?.warn({ err: error }, text);
    }
  }
}
