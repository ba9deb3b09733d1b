/**
 * This node's member in the pool of the bridges: an ordinary pool with sockets of its own, whose members are the bridges of all
 * zones. It exists only while the node is a bridge. Its encryption keys are those of the node.
 */

import { formatEndpoint, wanConfig } from "@hearsay/core";
import { zoneOf } from "@hearsay/mesh/scope-names";
import type { MeshEvent } from "@hearsay/mesh/types";
import { type AllSettings, allTables } from "@hearsay/node/all-tables";
import type { Logger } from "@hearsay/node/api";
import type { Binding } from "@hearsay/node/binding";
import { Conditions } from "@hearsay/node/conditions";
import { Engine } from "@hearsay/node/engine";
import { NodeError } from "@hearsay/node/errors";
import { logEvent } from "@hearsay/node/event-log";
import type { Platform } from "@hearsay/node/platform";
import { makeMachine } from "@hearsay/node/serf-machine";
import type { Facade } from "@hearsay/sim/facade";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { Keyring } from "@hearsay/wire";
import { KeyringLog } from "../../identity/node/keyring-log.ts";
import type { Signer } from "../../identity/protocol/signer.ts";
import { isAdmitted } from "../../identity/protocol/ticket.ts";
import type { UpperRequest } from "../protocol/types.ts";
import type { ZoneOverview } from "./levels-api.ts";
import { bridgeLabel, type LevelsSettings } from "./levels-options.ts";
import { identityAbove } from "./zone-identity.ts";

export interface UpperPoolOptions {
  /** Of the node. */
  readonly settings: AllSettings;
  readonly levels: LevelsSettings;
  readonly request: UpperRequest;
  readonly platform: Platform;
  readonly keyring: Keyring | undefined;
  readonly logger: Logger | undefined;
  /** Undefined: claims are not signed. */
  readonly signer: Signer | undefined;
  /** Revocations that the zone knows. */
  readonly revocations: readonly Uint8Array[];
  /** Aborts the opening. */
  readonly signal: AbortSignal;
  onEvent(event: ExtendedEvent): void;
  /** Called after the protocol machine has thrown. The pool is closed already. */
  onFailure(error: unknown): void;
}

export class UpperPool {
  readonly machine: Facade;
  readonly #binding: Binding;
  readonly #engine: Engine<ExtendedEvent>;
  readonly #onFailure: (error: unknown) => void;

  /**
   * Binds the sockets.
   * @throws NodeError as `createNode`; nothing is left open then
   */
  static async open(options: UpperPoolOptions): Promise<UpperPool> {
    const settings = upperSettings(options);
    checkTicket(settings, options);
    const binding = await options.platform.bind(settings, options.signal);
    try {
      return new UpperPool(options, settings, binding);
    } catch (error) {
      await binding.close();
      throw error;
    }
  }

  private constructor(options: UpperPoolOptions, settings: AllSettings, binding: Binding) {
    const { request, platform, keyring, logger, signer, revocations, onEvent, onFailure } = options;
    const files = { recorder: undefined, store: undefined, signer, revocations: { saved: revocations } };
    const machine = makeMachine(settings, { binding, platform, keyring, ...files });
    const conditions = new Conditions({
      address: binding,
      features: allTables,
      probeTimeoutMs: settings.config.probeTimeoutMs,
      logger,
      isEncrypted: () => (keyring?.size ?? 0) > 0,
      members: () => machine.serf.members(),
      now: () => platform.scheduler.time.now(),
      isAddressOutdated: () => this.#engine.isAddressOutdated,
      emit: () => {},
    });
    const keyringLog = new KeyringLog(machine, settings.signedClaims, (keyring?.size ?? 0) > 0, logger);
    this.machine = machine;
    this.#binding = binding;
    this.#onFailure = onFailure;
    this.#engine = new Engine<ExtendedEvent>({
      settings,
      binding,
      machine,
      swim: machine.swim,
      join: (to, now, replay) => machine.join(to, now, { ignoreOldEvents: request.ignoreOldEvents && !replay }),
      joined: (now) => machine.joined(now),
      leave: (now) => machine.leave(now),
      setAddress: (addr, now) => machine.setAddress(addr, now),
      onEvent: (event) => {
        logEvent(logger, event as MeshEvent);
        conditions.onEvent(event as MeshEvent);
        keyringLog.onEvent(event as MeshEvent);
        onEvent(event);
      },
      onDrained: () => conditions.onDrained(() => machine.extensionDrops()),
      onFailure,
      platform,
      logger,
    });
  }

  /** Starts the protocol machine, and joins the pool in the background. */
  start(): void {
    void this.#engine.start().catch(this.#onFailure);
  }

  /** Runs a command in the protocol machine, then drains it. */
  run<T>(command: (now: number) => T): T {
    return this.#engine.run(command);
  }

  /** Bytes of packets. */
  get traffic(): { readonly bytesSent: number; readonly bytesReceived: number } {
    return this.#engine.driver.counters;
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

  keepProcess(keeps: boolean): void {
    this.#binding.keepProcess(keeps);
  }

  /** Announces that this node leaves. Resolves when that has spread. */
  leave(): Promise<void> {
    return this.#engine.leave();
  }

  /** Closes the sockets at once. */
  close(): Promise<void> {
    return this.#engine.close();
  }
}

function upperSettings({ settings, levels, request }: UpperPoolOptions): AllSettings {
  const { zone: _zone, region: _region, seeds, bridges: _bridges, ...address } = levels;
  return {
    ...settings,
    ...address,
    name: request.name,
    tags: request.tags,
    label: bridgeLabel(settings.label),
    seeds: [...new Set([...request.contacts.map(formatEndpoint), ...seeds])],
    lazySeeds: false,
    config: { ...wanConfig, reconnectTimeoutMs: settings.config.reconnectTimeoutMs },
    snapshotPath: undefined,
    signedClaims: settings.signedClaims && identityAbove(settings.signedClaims),
    state: settings.state && { ...settings.state, file: undefined },
    detector: "swim",
  };
}

/** Refuses a ticket with which no other zone would accept this node, so that another member takes its place. */
function checkTicket({ name, signedClaims }: AllSettings, { signer, platform }: UpperPoolOptions): void {
  const { mode, ticket, trust } = signedClaims ?? {};
  if (!signer || !ticket || mode !== "enforce" || trust?.authority === undefined || trust.keys[name]) return;
  if (isAdmitted(signer, ticket, trust.authority, name, signer.publicKey, platform.scheduler.time.wallNow())) return;
  const problem = `admissionTicket: does not admit this node as ${name}, or has expired; issue one for this name`;
  throw new NodeError("BAD_OPTION", problem, { option: "admissionTicket" });
}
