/** A simulated Hearsay machine with one method for each command of a feature, and a pool of such machines. */
import type { Endpoint } from "@hearsay/core";
import { ChannelsExtension } from "@hearsay/features/channels/protocol/extension";
import type { ChannelPosition } from "@hearsay/features/channels/protocol/model/types";
import { Counters } from "@hearsay/features/counters/protocol/extension";
import { CrashExtension } from "@hearsay/features/detectors/protocol/crash/extension";
import { DampingExtension } from "@hearsay/features/detectors/protocol/extension";
import { PhiExtension } from "@hearsay/features/detectors/protocol/phi/extension";
import { Identity } from "@hearsay/features/identity/protocol/extension";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import type { AggregateSettings } from "@hearsay/fleet/aggregates/protocol/aggregate-config";
import { AggregatesExtension } from "@hearsay/fleet/aggregates/protocol/extension";
import { FileStreams } from "@hearsay/fleet/files/protocol/extension";
import { LevelsPort } from "@hearsay/fleet/levels/protocol/extension";
import type { ExtensionClass } from "@hearsay/mesh/model/extension";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { SerfMember, SerfOptions, Tags } from "@hearsay/serf";
import { type ExtendedPoolOptions, machineOptions } from "@hearsay/sim/pools/extended-pool";
import { announcedTags, type ExtendedEvent, HearsayMachine } from "@hearsay/sim/pools/hearsay-machine";
import { PoolOfSerfs } from "@hearsay/sim/pools/serf-pool";
import type { SimNode } from "@hearsay/sim/world/sim-node";

type Bytes = Uint8Array;

// biome-ignore format: a table of calls
export class Facade extends HearsayMachine {
  get traffic() { return this.isExtended ? this.scope.traffic : undefined; }
  get maxExtensionBytes() { return this.scope.maxBytes; }
  livingWith(capability: string) { return this.scope.peers.living(capability); }
  isInZone(name: string) { return this.scope.zone.has(name); }
  extensionDrops() { return this.scope.drops(); }
  sendToMembers(names: readonly string[], message: Bytes, now: number) { for (const name of names) this.run(now, () => this.scope.send(name, message)); }

  get state() { return this.scope.get(StateExtension).replica; }
  setState(key: string, value: Bytes, now: number, ttlMs?: number) { this.run(now, () => this.state.set(key, value, now, ttlMs)); }
  deleteState(key: string, now: number) { return this.run(now, () => this.state.delete(key, now)); }
  setShared(key: string, value: Bytes, now: number, ttlMs?: number) { this.run(now, () => this.state.setShared(key, value, now, ttlMs)); }
  deleteShared(key: string, now: number) { return this.run(now, () => this.state.deleteShared(key, now)); }
  restoreShared(snapshot: Bytes, now: number) { return this.run(now, () => this.state.restoreShared(snapshot, now)); }

  get counters() { return this.scope.get(Counters).table; }
  get counterInstances() { return this.scope.get(Counters).instances; }
  addTo(counter: string, amount: number, now: number, ttlMs?: number) { this.#in(Counters, now, (it) => it.add(counter, amount, ttlMs)); }
  deleteCounter(counter: string, now: number) { return this.#in(Counters, now, (it) => it.delete(counter)); }

  openAggregate(name: string, source: () => number | undefined, now: number, settings?: Partial<AggregateSettings>) {
    this.#in(AggregatesExtension, now, (it) => it.open(name, source, now, settings));
  }
  closeAggregate(name: string) { return this.scope.get(AggregatesExtension).close(name); }
  aggregates() { return this.scope.get(AggregatesExtension).names(); }
  estimate(name: string, now: number) { return this.scope.get(AggregatesExtension).estimate(name, now); }

  publish(channel: string, value: Bytes, now: number) { return this.#in(ChannelsExtension, now, (it) => it.publish(channel, value.slice(), now)); }
  subscribe(channel: string, start: ChannelPosition, ageMs: number, now: number) { this.#in(ChannelsExtension, now, (it) => it.subscribe(channel, now, start, ageMs)); }
  unsubscribe(channel: string, now: number) { this.#in(ChannelsExtension, now, (it) => it.unsubscribe(channel, now)); }

  usePhi(now: number) { this.#in(PhiExtension, now, (it) => it.use(now)); }
  phi(name: string, now: number) { return this.scope.find(PhiExtension)?.watch.inspect(name, now); }
  isStopping(name: string) { return this.scope.find(CrashExtension)?.isStopping(name) ?? false; }
  isDamped(name: string) { return this.scope.find(DampingExtension)?.isDamped(name) ?? false; }

  serveFiles(now: number) { this.#in(FileStreams, now, (it) => it.serve()); }
  fileServers() { return this.livingWith(Capability.files); }
  requestFile(member: string, body: Bytes, timeoutMs: number, now: number) { return this.#in(FileStreams, now, (it) => it.request(member, body.slice(), timeoutMs)); }
  answerFile(id: number, body: Bytes | undefined, bulk: Bytes, onEnd: () => void, now: number) { this.run(now, () => this.scope.answer(id, body, bulk, onEnd)); }
  refuseDevice(id: number, from: Endpoint, now: number) { this.answerLevels(id, undefined, now); this.scope.drop("extension-malformed", from); }

  setCanBridge(canBridge: boolean, now: number) { this.run(now, () => this.scope.find(LevelsPort)?.setCanBridge(canBridge)); }
  requestLevels(member: string, body: Bytes, timeoutMs: number, now: number) { const copy = body.slice(); return this.run(now, () => new LevelsPort(this.scope, false).request(member, { timeoutMs, payload: () => copy })); }
  answerLevels(id: number, body: Bytes | undefined, now: number) { this.run(now, () => this.scope.answer(id, body)); }

  identity() { return this.scope.find(Identity)?.trust; }
  hasProven(member: Pick<SerfMember, "name" | "incarnation">) { return this.scope.find(Identity)?.hasProven(member) ?? false; }
  revocations() { return this.scope.find(Identity)?.revocations.all() ?? []; }
  revokeKey(revocation: Bytes, now: number) { return this.run(now, () => this.scope.find(Identity)?.revoke(revocation)); }
  releaseName(name: string, now: number) { return this.run(now, () => this.scope.find(Identity)?.releaseName(name)); }

  #in<T, R>(type: ExtensionClass<T>, now: number, command: (extension: T) => R): R {
    return this.run(now, () => command(this.scope.get(type)));
  }
}

/** The commands, without the scope and its extensions. */
export type ExtendedSerf = Omit<Facade, "scope" | "run" | "connections" | "lateness" | "drain" | "takeFrameDeadline">;
export type ExtendedNode = SimNode<ExtendedSerf, ExtendedEvent>;

/** A simulated pool of `Facade` machines. */
export class ExtendedPool extends PoolOfSerfs<ExtendedSerf, ExtendedEvent> {
  readonly #extensions: NonNullable<ExtendedPoolOptions["extensions"]>;
  readonly #optionsOf: ReturnType<typeof machineOptions>;

  constructor({ extensions = () => ({}), ...options }: ExtendedPoolOptions) {
    super(options);
    this.#extensions = extensions;
    this.#optionsOf = machineOptions(options.config);
  }

  protected make(options: SerfOptions): ExtendedSerf {
    return new Facade(this.#optionsOf(options, this.#extensions(options.name)));
  }

  protected override tagsOf(name: string, tags: Tags): Tags {
    const settings = this.#extensions(name);
    return settings ? announcedTags(tags, settings) : tags;
  }
}
