/** Binds the sockets of a node and determines the address that it advertises. */

import { addressBytes, mappedBytes } from "@hearsay/core";
import { optionError, throwIfAborted } from "../api/errors.ts";
import type { PoolSettings } from "../api/settings.ts";
import { allowedSource } from "./address-ranges.ts";
import { findAddress, isLinkLocal, isLoopback, isWildcard, listeningAddresses } from "./advertise.ts";
import { Driver, type DriverOptions, type MachineDriver } from "./driver.ts";
import { type ResolveContext, type Resolver, resolveTarget } from "./resolve.ts";
import { clientSockets, closeSockets, keepProcess, listenAddress, openSockets, type Sockets } from "./sockets.ts";

/** The addresses of a node, and its connection to the network. */
export interface Binding {
  /** The bound address, which may be a wildcard. */
  readonly bound: Pick<Sockets, "address" | "port" | "family">;
  /** The advertised address as 4 or 16 bytes and as text, and the advertised port. */
  readonly addr: Uint8Array;
  readonly address: string;
  readonly port: number;
  /** The addresses of this host at which the node listens now, without the loopback addresses of a wildcard. */
  listeningAddresses(): readonly string[];
  /** Connects a protocol machine to the network. To be called once. The driver then closes the network. */
  drive<E>(options: Omit<DriverOptions<E>, "sockets">): MachineDriver<E>;
  /** Sets whether the open network keeps the process alive. By default it does. */
  keepProcess(keeps: boolean): void;
  /** Closes the network, if there is no driver yet. */
  close(): Promise<void>;
}

/**
 * Binds the sockets and determines the advertised address.
 * @param isClient no other process can reach this one: no port is bound
 * @throws NodeError; nothing is left open then.
 */
export async function openBinding(
  settings: PoolSettings,
  resolver: Resolver,
  signal?: AbortSignal,
  isClient = false,
): Promise<Binding> {
  const lookUp = async (option: string, host: string, prefersIPv6 = false): Promise<string> => {
    if (addressBytes(host)) return host;
    const context: ResolveContext = { resolver, defaultPort: 1, reach: "both", signal };
    try {
      const found = (await resolveTarget(host, context)).map(({ address }) => address);
      const routable = found.filter((address) => !isLinkLocal(address));
      // IPv4 is preferred: `localhost` often resolves to ::1 first, and the node would then have no IPv4 peers.
      return routable.find((address) => address.includes(":") === prefersIPv6) ?? routable[0] ?? found[0]!;
    } catch (error) {
      throwIfAborted(signal, "starting");
      throw optionError(option, host, "must be an IP address or a resolvable host name", { cause: error });
    }
  };
  const bindAddress = await listenAddress(await lookUp("bind", settings.bindHost));
  if (settings.usesAccountKey && !isLoopback(bindAddress)) {
    const hint = `it resolves to ${bindAddress}, so correct the hosts file, or use 127.0.0.1`;
    throw optionError("bind", settings.bindHost, "must be a loopback address on a node without a key", { hint });
  }
  const isIPv6Only = bindAddress.includes(":") && bindAddress !== "::";
  const advertised =
    settings.advertiseHost === undefined ? undefined : await lookUp("advertise", settings.advertiseHost, isIPv6Only);
  const sockets = isClient ? clientSockets() : await openSockets(bindAddress, settings.bindPort, signal);
  const address = advertised ?? (isClient ? bindAddress : await findAddress(bindAddress));
  const addr = addressBytes(address)!;
  const isFound = advertised === undefined && isWildcard(bindAddress);
  // memberlist announces an address that it found itself in the 16-byte form. Members compare the bytes, so a node that
  // replaces a memberlist node, or is replaced by one, must use the same form.
  return {
    bound: sockets,
    addr: isFound ? mappedBytes(addr) : addr,
    address,
    port: settings.advertisePort ?? sockets.port,
    listeningAddresses: () => listeningAddresses(sockets.address),
    drive: (options) => new Driver({ ...options, sockets, source: allowedSource(bindAddress, settings.cidrsAllowed) }),
    keepProcess: (keeps) => keepProcess(sockets, keeps),
    close: () => closeSockets(sockets),
  };
}
