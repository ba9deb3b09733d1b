/** Tells the addresses that only this machine can reach. */
import { BlockList, isIPv6 } from "node:net";

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8, "ipv4");
loopback.addAddress("::1", "ipv6");

export function isLoopback(address: string): boolean {
  // `check` also covers IPv4-mapped IPv6 addresses, `::ffff:127.0.0.1`.
  return loopback.check(address, isIPv6(address) ? "ipv6" : "ipv4");
}
