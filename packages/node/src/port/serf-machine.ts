/** Creates the protocol machine of a pool from the node's settings and features, and the engine that runs it. */

import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { MeshEvent, MeshOptions } from "@hearsay/mesh/model/types";
import type { SerfConfig } from "@hearsay/serf";
import type { Keyring } from "@hearsay/wire";
import type { Logger } from "../api/api.ts";
import type { NodeSettings } from "../api/settings.ts";
import { Conditions, type ConditionsOptions } from "../engine/conditions.ts";
import { Engine } from "../engine/engine.ts";
import type { EngineOptions } from "../engine/engine-options.ts";
import type { FindSeeds } from "../engine/join-targets.ts";
import type { SnapshotRecorder } from "../engine/snapshot-recorder.ts";
import { writeKeyringFile } from "../keys/keyring-file.ts";
import { accountKeyring, LiveKeyring } from "../keys/live-keyring.ts";
import { logEvent } from "../log/event-log.ts";
import { allowedBy } from "../network/address-ranges.ts";
import type { Binding } from "../network/binding.ts";
import type { Platform } from "../platform/platform.ts";
import { codecFor, isEncrypted } from "../platform/shared-parts.ts";
import type { Feature } from "./feature.ts";

/** The events of features are in it too, but have no type here. */
export type PoolMachine = ExtendedSerf<never>;

/** The settings, sockets and files with which a node is a member of a pool. */
export interface Parts {
  readonly settings: NodeSettings;
  readonly features: readonly Feature[];
  readonly binding: Binding;
  readonly platform: Platform;
  readonly logger: Logger | undefined;
  /** The keyring that the codec uses. Undefined: the node never encrypts. */
  readonly keyring: Keyring | undefined;
  readonly recorder?: SnapshotRecorder | undefined;
  readonly findSeeds?: FindSeeds | undefined;
  /** The results of `Feature.load`, by feature. */
  readonly saved: ReadonlyMap<string, unknown>;
}

export function makeMachine(
  { settings, features, binding, platform, logger, keyring, recorder, saved }: Parts,
  ofPool: Pick<MeshOptions, "hasLossyLinks" | "spansZones" | "withholdsOldEvents" | "isStarting">,
): PoolMachine {
  const rng = platform.newRng();
  const { time } = platform.scheduler;
  const context = { features, platform, rng, isEncrypted: isEncrypted(settings, keyring) };
  const write = (path: string, keys: readonly Uint8Array[]) => {
    try {
      writeKeyringFile(path, keys, platform.disk);
    } catch (error) {
      // The answer to the key query reaches only the member that asked.
      const remedy = "the change is lost at a restart, so make the file writable and repeat the key operation";
      logger?.error(
        { file: path, err: error },
        `Failed to write keyring file ${path}: ${(error as Error).message}; ${remedy}`,
      );
      throw error;
    }
  };
  const options = {
    ...ofPool,
    name: settings.name,
    addr: binding.addr,
    port: binding.port,
    bindPort: binding.bound.port,
    config: settings.config,
    codec: codecFor(settings, keyring, settings.queryResponseSizeLimit),
    isAllowed: allowedBy(settings.cidrsAllowed),
    rng,
    randomBytes: platform.randomBytes,
    names: platform.names(),
    seen: platform.seen,
    maxSmallPool: platform.maxSmallPool,
    wallNow: () => time.wallNow(),
    suspendedMs: () => time.suspendedMs?.() ?? 0,
    wallOffsetMs: time.wallNow() - time.now(),
    tags: settings.tags,
    protocol: settings.protocol,
    serfConfig: serfConfigFor(settings),
    coordinates: settings.coordinates,
    ...(keyring && {
      keyring: settings.usesAccountKey ? accountKeyring : new LiveKeyring(keyring, settings.keyringFile, write),
    }),
    ...(recorder?.restored ? { restored: recorder.restored } : {}),
  };
  const extensions = features.flatMap((one) => one.extensions?.(settings, context, saved.get(one.name)) ?? []);
  return new ExtendedSerf(options, extensions);
}

interface PoolHooks
  extends Pick<EngineOptions<MeshEvent>, "onEvent" | "onDrained" | "onSeedsTried" | "onFailure" | "warn">,
    Pick<ConditionsOptions, "address" | "emit" | "reviewed"> {
  /** Whether a join without replay leaves out the user events from before it. */
  readonly ignoreOldEvents: boolean;
  /** Number of dropped messages of the layers that emit no event for each. */
  drops(): Readonly<Record<string, number>>;
}

/** Makes the engine of a machine. It logs the machine's events and the conditions of the pool. */
export function makeEngine(parts: Parts, machine: PoolMachine, hooks: PoolHooks): Engine<MeshEvent> {
  const { settings, features, binding, platform, logger, keyring, recorder, findSeeds } = parts;
  const hasKey = () => (keyring?.size ?? 0) > 0;
  const engine: Engine<MeshEvent> = new Engine<MeshEvent>({
    ...hooks,
    settings,
    binding,
    machine,
    platform,
    logger,
    findSeeds,
    swim: machine.swim,
    hasKey,
    join: (to, now, replay) => machine.join(to, now, { ignoreOldEvents: hooks.ignoreOldEvents && !replay }),
    replayEvents: (now) => machine.run(now, () => machine.serf.replayEvents()),
    joined: (now) => machine.joined(now),
    leave: (now) => machine.leave(now),
    setAddress: (addr, now) => machine.setAddress(addr, now),
    onEvent: (event) => {
      if (!settings.logsMembersItself || !event.type.startsWith("member-")) logEvent(logger, event);
      conditions.onEvent(event);
      hooks.onEvent(event);
    },
    onDrained: (onlyFrames) => {
      hooks.onDrained?.(onlyFrames);
      if (!onlyFrames) conditions.onDrained(hooks.drops);
    },
    ...(recorder ? { remembered: recorder.poolFor(machine.serf) } : {}),
  });
  const conditions = new Conditions({
    ...hooks,
    features,
    logger,
    probeTimeoutMs: settings.config.probeTimeoutMs,
    lateness: machine.lateness,
    isEncrypted: hasKey,
    usesAccountKey: settings.usesAccountKey,
    members: () => machine.serf.members(),
    now: () => engine.driver.now(),
    isAddressOutdated: () => engine.finder.address.isOutdated,
  });
  return engine;
}

/** `reconnectTimeoutMs` is one public setting, but the layers of memberlist and Serf both need it. */
function serfConfigFor(settings: NodeSettings): Partial<SerfConfig> {
  const { broadcastTimeoutMs, tombstoneTimeoutMs, userEventSizeLimit, querySizeLimit, queryResponseSizeLimit } =
    settings;
  return {
    reconnectTimeoutMs: settings.config.reconnectTimeoutMs,
    broadcastTimeoutMs,
    tombstoneTimeoutMs,
    userEventSizeLimit,
    querySizeLimit,
    queryResponseSizeLimit,
  };
}
