/** Opens the services of a node's features: one for each feature and scope. */

import type { Extension } from "@hearsay/mesh/model/extension";
import type { WideScope } from "@hearsay/mesh/peers/scope-names";
import type { Scope } from "../api/serf-api.ts";
import { type Host, type NodeScope, ownName, type Service, scopesOf } from "./feature.ts";
import type { NodeListener } from "./node-port.ts";

/** What all services have in common. */
export type CommonHost = Omit<Host, "scope" | "service" | "post">;

export class Services {
  /** In the order of the list of features. */
  readonly all: Service[] = [];
  readonly inScope: Readonly<Record<Scope, Service[]>> = { zone: [], region: [], all: [] };
  /** The services that have the method `drained`, which runs on every input. */
  readonly draining: Readonly<Record<Scope, Service[]>> = { zone: [], region: [], all: [] };
  /** The services that have the method `drops`, which runs once a second. */
  readonly dropping: Service[] = [];
  /** Undefined: the node knows no other zones. */
  otherZones: Service["otherZones"];
  readonly #byName = new Map<string, Service>();

  open(host: CommonHost, listener: NodeListener): void {
    const service: Host["service"] = ({ name }, scope) => this.get(name, scope!) as never;
    for (const feature of host.features) {
      for (const kind of scopesOf(feature, host.settings)) {
        const own: Host = {
          ...host,
          scope: kind === "zone" ? zoneScope(host) : this.#wideScope(host, kind),
          service: (other, scope = kind) => service(other, scope),
          post: (message, bytes) =>
            listener.onEvent({ kind: "message", feature: feature.name, scope: kind, message, bytes }),
        };
        const opened: Service | undefined = feature.open?.(own, host.saved(feature));
        if (!opened) continue;
        this.all.push(opened);
        this.inScope[kind].push(opened);
        if (opened.drained) this.draining[kind].push(opened);
        if (opened.drops) this.dropping.push(opened);
        this.#byName.set(`${feature.name} ${kind}`, opened);
        this.otherZones ??= opened.otherZones;
      }
    }
  }

  get(feature: string, scope: Scope): Service | undefined {
    return this.#byName.get(`${feature} ${scope}`);
  }

  /** The objects of all services as one. */
  merged<T extends object>(read: (service: Service) => T | undefined): T {
    const merged = {} as T;
    for (const service of this.all) {
      const part = read(service);
      if (part) Object.assign(merged, part);
    }
    return merged;
  }

  /** It can be used when all services are open. */
  #wideScope({ settings }: CommonHost, kind: WideScope): NodeScope {
    const zones = () => this.otherZones!;
    return {
      kind,
      name: ownName(settings, kind),
      get logger() {
        return zones().logger;
      },
      find: (type) => zones().find(kind, type),
      run: (type, command) => zones().run(kind, type, command),
    };
  }
}

function zoneScope({ machine, commands, logger }: CommonHost): NodeScope {
  const { scope, name } = machine;
  return {
    kind: "zone",
    name,
    logger,
    find: (type) => scope.find(type),
    run: (type, command) =>
      commands.run((now) => {
        const extension = scope.get(type);
        const run = () => command(extension, now);
        return (extension as Extension).frameTypes ? scope.runFrames(now, run) : scope.run(now, run);
      }),
  };
}
