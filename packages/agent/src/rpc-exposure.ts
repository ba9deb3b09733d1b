/** Checks whether the RPC server is open to other machines. */
import { BlockList, isIPv6 } from "node:net";
import { formatEndpoint } from "@hearsay/core";

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addAddress("::1", "ipv6");

export function isLoopback(address: string): boolean {
  // `check` also covers IPv4-mapped IPv6 addresses, `::ffff:127.0.0.1`.
  return loopback.check(address, isIPv6(address) ? "ipv6" : "ipv4");
}

/** A warning if other machines can connect to the RPC server and it requires no token. */
export function exposureWarning(
  listening: { readonly address: string; readonly port: number },
  token: string | undefined,
): string | undefined {
  if (token || isLoopback(listening.address)) return undefined;
  return (
    `the RPC server at ${formatEndpoint(listening)} is reachable from other machines and requires no token: ` +
    "any client can control this agent; set -rpc-auth, or listen on a loopback address with -rpc-addr"
  );
}
