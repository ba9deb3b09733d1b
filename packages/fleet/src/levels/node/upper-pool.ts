/**
 * This node's member in the pool of the bridges: an ordinary pool with sockets of its own, whose members are the bridges of all
 * zones. It exists only while the node is a bridge. It uses the node's encryption keys.
 */

import { formatEndpoint } from "@hearsay/core";
import type { WithDetectors } from "@hearsay/features/detectors/node/detector-tables";
import { identityFeature, type SavedIdentity } from "@hearsay/features/identity/node/feature";
import type { WithIdentity } from "@hearsay/features/identity/node/identity-options";
import { KeyringLog } from "@hearsay/features/identity/node/keyring-log";
import { isAdmitted } from "@hearsay/features/identity/protocol/ticket";
import type { WithState } from "@hearsay/features/state/node/state-options";
import type { MeshEvent } from "@hearsay/mesh/model/types";
import { zoneOf } from "@hearsay/mesh/peers/scope-names";
import type { Logger } from "@hearsay/node/api/api";
import { badOption } from "@hearsay/node/api/errors";
import type { NodeSettings } from "@hearsay/node/api/settings";
import type { Engine } from "@hearsay/node/engine/engine";
import type { Binding } from "@hearsay/node/network/binding";
import type { Host } from "@hearsay/node/port/feature";
import { makeEngine, makeMachine, type PoolMachine } from "@hearsay/node/port/serf-machine";
import { bridgeConfig, bridgeLinks } from "../protocol/bridge-config.ts";
import type { UpperRequest } from "../protocol/types.ts";
import type { ZoneOverview } from "./levels-api.ts";
import { bridgeLabel } from "./levels-options.ts";
import type { WithLevels } from "./levels-tables.ts";
import { identityAbove } from "./zone-identity.ts";

export type LevelsNodeSettings = NodeSettings & WithLevels & WithIdentity & WithDetectors & WithState;

interface UpperPoolOptions {
  readonly host: Host<LevelsNodeSettings>;
  readonly request: UpperRequest;
  readonly logger: Logger | undefined;
  /** The signer for this pool, and the revocations that the zone knows. Undefined: claims are not signed. */
  readonly identity: SavedIdentity | undefined;
  /** Aborts the opening. */
  readonly signal: AbortSignal;
  onEvent(event: MeshEvent): void;
  /** Called after the protocol machine has thrown. The pool is closed already. */
  onFailure(error: unknown): void;
}

export class UpperPool {
  readonly machine: PoolMachine;
  readonly engine: Engine<MeshEvent>;
  readonly #onFailure: (error: unknown) => void;

  /**
   * Binds the sockets.
   * @throws NodeError as `createNode`; nothing is left open then
   */
  static async open(options: UpperPoolOptions): Promise<UpperPool> {
    const settings = upperSettings(options);
    checkTicket(settings, options);
    const binding = await options.host.platform.bind(settings, options.signal);
    try {
      return new UpperPool(options, settings, binding);
    } catch (error) {
      await binding.close();
      throw error;
    }
  }

  private constructor(options: UpperPoolOptions, settings: LevelsNodeSettings, binding: Binding) {
    const { request, logger, identity, onEvent, onFailure } = options;
    const { features, platform, keyring } = options.host;
    const saved = new Map([[identityFeature.name, identity]]);
    const parts = { settings, features, binding, platform, logger, keyring, saved };
    const machine = makeMachine(parts, { ...bridgeLinks, withholdsOldEvents: request.ignoreOldEvents });
    const keyringLog = new KeyringLog(machine, settings.signedClaims, (keyring?.size ?? 0) > 0, logger);
    this.machine = machine;
    this.#onFailure = onFailure;
    this.engine = makeEngine(parts, machine, {
      address: binding,
      ignoreOldEvents: request.ignoreOldEvents,
      onFailure,
      drops: () => machine.scope.drops(),
      emit: () => {},
      onEvent: (event) => {
        keyringLog.onEvent(event);
        onEvent(event);
      },
    });
  }

  /** Starts the protocol machine, and joins the pool in the background. */
  start(): void {
    void this.engine.start().catch(this.#onFailure);
  }

  /** Runs a command in the protocol machine, then drains it. */
  run<T>(command: (now: number) => T): T {
    return this.engine.run(command);
  }

  limitLeave(limit: PoolMachine["serf"]["leaveLimit"]): void {
    const { machine } = this;
    if (!this.engine.closed) this.run((now) => machine.run(now, () => (machine.serf.leaveLimit = limit)));
  }

  bridges(): ZoneOverview["bridges"] {
    const members = this.machine.serf.members().filter(({ status }) => status !== "left");
    return members
      .map(({ name, endpoint: { address, port }, status }) => {
        const zone = zoneOf(name) ?? "";
        return { zone, name: name.slice(0, -1 - zone.length), address, port, isAlive: status !== "failed" };
      })
      .sort((a, b) => (`${a.zone} ${a.name}` < `${b.zone} ${b.name}` ? -1 : 1));
  }
}

function upperSettings({ host: { settings }, request }: UpperPoolOptions): LevelsNodeSettings {
  const { zone: _zone, region: _region, seeds, bridges: _bridges, ...address } = settings.levels!;
  return {
    ...settings,
    ...address,
    name: request.name,
    tags: request.tags,
    label: bridgeLabel(settings.label),
    seeds: [...new Set([...request.contacts.map(formatEndpoint), ...seeds])],
    lazySeeds: false,
    readyAlone: false,
    takenPort: undefined,
    config: bridgeConfig(settings.config),
    inheritedGossip: {},
    snapshotPath: undefined,
    signedClaims: settings.signedClaims && identityAbove(settings.signedClaims),
    detector: "swim",
  };
}

/** Refuses a ticket with which no other zone would accept this node, so that another member takes its place. */
function checkTicket({ name, signedClaims }: LevelsNodeSettings, { identity, host }: UpperPoolOptions): void {
  const signer = identity?.signer;
  const { mode, ticket, trust } = signedClaims ?? {};
  if (!signer || !ticket || mode !== "enforce" || trust?.authority === undefined || trust.keys[name]) return;
  if (isAdmitted(signer, ticket, trust.authority, name, signer.publicKey, host.platform.scheduler.time.wallNow()))
    return;
  throw badOption("admissionTicket", `has expired or is not valid for the name ${name}; issue a ticket for this name`);
}
