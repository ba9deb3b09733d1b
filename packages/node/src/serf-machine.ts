/** Creates the protocol machine of a node from its settings and the files and sockets opened for it. */

import type { Rng } from "@hearsay/core";
import { openIdentity } from "@hearsay/features/identity/node/identity-file";
import { RevocationFile } from "@hearsay/features/identity/node/revocation-file";
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { StateStore } from "@hearsay/features/state/node/state-store";
import type { SerfConfig } from "@hearsay/serf";
import { Facade } from "@hearsay/sim/facade";
import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import type { Keyring } from "@hearsay/wire";
import { allowedBy } from "./address-ranges.ts";
import type { AllSettings } from "./all-tables.ts";
import type { Logger } from "./api.ts";
import type { Binding } from "./binding.ts";
import { writeKeyringFile } from "./keyring-file.ts";
import { LiveKeyring } from "./live-keyring.ts";
import type { Platform } from "./platform.ts";
import type { TimeSource } from "./scheduler.ts";
import { codecFor, isEncrypted } from "./shared-parts.ts";
import { SnapshotRecorder } from "./snapshot-recorder.ts";

/** Counter generations that can begin in the same millisecond and still differ. */
const GENERATIONS_PER_MS = 4096;
/** Period after which generation numbers repeat, so that they remain exact in a double: ms, about 70 years. */
const GENERATIONS_REPEAT_MS = 2 ** 41;

/** The open sockets and files of a node. */
export interface Parts {
  readonly binding: Binding;
  readonly platform: Platform;
  /** The keyring that the codec uses. Undefined: the node never encrypts. */
  readonly keyring: Keyring | undefined;
  readonly recorder: SnapshotRecorder | undefined;
  readonly store: StateStore | undefined;
  /** Undefined: claims are not signed. */
  readonly signer: Signer | undefined;
  /** Undefined: revoked keys are kept in memory only. */
  readonly revocations: RevocationFile | undefined;
}

type MachineParts = Omit<Parts, "revocations"> & { readonly revocations: Pick<RevocationFile, "saved"> | undefined };

/** The files of earlier runs. */
export type SavedFiles = Pick<Parts, "recorder" | "store" | "signer" | "revocations">;

/**
 * Opens and reads the files of earlier runs.
 * @throws NodeError SNAPSHOT, STATE_FILE, IDENTITY_FILE; nothing is left open then
 */
export async function openSavedFiles(
  settings: AllSettings,
  logger: Logger | undefined,
  platform: Platform,
): Promise<SavedFiles> {
  const { disk, scheduler } = platform;
  const { signedClaims, snapshotPath = signedClaims?.file } = settings;
  const signer = signedClaims && (await openIdentity(signedClaims.file, scheduler.time.wallNow(), logger, platform));
  const hasRevocations = signedClaims?.trust.authority !== undefined && snapshotPath !== undefined;
  const revocations = hasRevocations ? await RevocationFile.open(`${snapshotPath}.revoked`, logger, disk) : undefined;
  const recorder = await SnapshotRecorder.open(settings, logger, platform);
  try {
    return {
      signer,
      revocations,
      recorder,
      store: await StateStore.open(settings.state, logger, disk, scheduler.time),
    };
  } catch (error) {
    await recorder?.close();
    throw error;
  }
}

export function makeMachine(
  settings: AllSettings,
  { binding, platform, keyring, recorder, store, signer, revocations }: MachineParts,
): Facade {
  const rng = platform.newRng();
  return new Facade({
    name: settings.name,
    addr: binding.addr,
    port: binding.port,
    bindPort: binding.bound.port,
    config: settings.config,
    codec: codecFor(settings, keyring, settings.queryResponseSizeLimit),
    isAllowed: allowedBy(settings.cidrsAllowed),
    rng,
    names: platform.names(),
    seen: platform.seen,
    wallNow: () => platform.scheduler.time.wallNow(),
    tags: settings.tags,
    protocol: settings.protocol,
    serfConfig: serfConfigFor(settings),
    coordinates: settings.coordinates,
    flapDamping: settings.flapDamping,
    ...(keyring
      ? {
          keyring: new LiveKeyring(keyring, settings.keyringFile, (path, keys) =>
            writeKeyringFile(path, keys, platform.disk),
          ),
        }
      : {}),
    ...(recorder?.restored ? { restored: recorder.restored } : {}),
    ...(settings.state
      ? {
          extensions: {
            ...extensionsFor(settings, store?.lastGeneration ?? 0, platform.scheduler.time, rng),
            hasLevels: settings.levels !== undefined,
            isEncrypted: isEncrypted(settings, keyring),
            servesDevices: settings.devices,
            ...(settings.signedClaims && signer
              ? {
                  identity: {
                    ...settings.signedClaims,
                    signer,
                    label: settings.label,
                    revocations: revocations?.saved ?? [],
                  },
                }
              : {}),
          },
        }
      : {}),
  });
}

/** Each run has a new generation. It is higher than all earlier ones, even if the system's clock was set back since. */
function extensionsFor(
  { state, phi, detector, crashGraceMs, channels }: AllSettings,
  lastGeneration: number,
  time: TimeSource,
  rng: Rng,
): ExtensionSettings {
  const wallMs = time.wallNow();
  return {
    wallOffsetMs: wallMs - time.now(),
    generation: Math.max(wallMs, lastGeneration + 1),
    counterGeneration:
      (wallMs % GENERATIONS_REPEAT_MS) * GENERATIONS_PER_MS + rng.fork("counter generation").below(GENERATIONS_PER_MS),
    state: state!.config,
    phi,
    detector,
    crashGraceMs,
    channels,
  };
}

/** `reconnectTimeoutMs` is one public setting, but the layers of memberlist and Serf both need it. */
function serfConfigFor(settings: AllSettings): Partial<SerfConfig> {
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
