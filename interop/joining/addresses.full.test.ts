/** Agents bound to 0.0.0.0, the default, on machines that get their address late or change it. */
import { execFileSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { type Agent, all, canNetns, hasSerf, mendedMs, Pool, serfMembers, untilAllSee, waitFor } from "../harness.ts";
import { ipv6Of, Network } from "../network.ts";

const bind = "0.0.0.0:7946";

async function untilSeenAt(viewers: readonly Agent[], name: string, addr: string): Promise<void> {
  let seen: (string | undefined)[] = [];
  await waitFor(
    async () => {
      const lists = await Promise.all(viewers.map(serfMembers));
      seen = lists
        .map((list) => list.find((each) => each.name === name))
        .map((each) => `${each?.addr} ${each?.status}`);
      return seen.every((each) => each === `${addr} alive`);
    },
    mendedMs,
    () => `${name} is not at ${addr} for everybody: ${seen}`,
  );
}

describe.skipIf(!hasSerf || !canNetns).concurrent("the machine's address", () => {
  it("changes: all members use the new address, and Hearsay members report an update", async () => {
    await using network = new Network(4);
    await using pool = new Pool("lease");
    const agents = await pool.mixed(2, "serf", (i) => ({ host: network.hosts[i]!, bind }));
    await untilAllSee(agents, all(agents));
    const moved = agents.pop()!;
    const peer = agents[2]!;
    network.readdress(moved.host!, "10.77.0.33");
    await untilSeenAt(agents, moved.name, "10.77.0.33:7946");
    const seen = peer.events().filter(({ member }) => member === moved.name);
    expect(seen.map(({ type }) => type)).toEqual(["member-join", "member-update"]);
    expect(moved.output).toMatch(/WARN.*changed from 10\.77\.0\.4:7946 to 10\.77\.0\.33:7946/);
  });

  it("is IPv6, beside link-local IPv4 with a default route: the agent advertises it", async () => {
    await using network = new Network(1);
    await using pool = new Pool("egress");
    const host = network.hosts[0]!;
    network.readdress(host);
    const ip = (line: string) => execFileSync("ip", ["-n", host.namespace, ...line.split(" ")]);
    ip("link add egress type veth peer name outside");
    for (const name of ["egress", "outside"]) ip(`link set ${name} up`);
    ip("addr add 169.254.7.2/24 dev egress");
    // Only the default route of IPv6 tells this address from the right one.
    ip("addr add fd00:d0c::1/64 dev egress nodad");
    ip("route add default via 169.254.7.1");
    network.addIPv6();
    const agent = await pool.hearsay({ host, address: "127.0.0.1", bind: "[::]:7946" });
    expect((await serfMembers(agent))[0]!.addr).toBe(`[${ipv6Of(host)}]:7946`);
  });

  it("comes after the agent: the loopback address is never advertised", async () => {
    await using network = new Network(3);
    await using pool = new Pool("boot");
    const [first, second, late] = network.hosts;
    const serf = await pool.serf({ host: first!, bind });
    const hearsay = await pool.hearsay({ host: second!, bind, join: serf });
    network.readdress(late!);
    const flags = [`-retry-join=${second!.address}`, "-retry-interval=1s"];
    const agent = await pool.hearsay({ host: late!, address: "127.0.0.1", bind, flags });
    network.readdress(late!, late!.address);
    await untilSeenAt([serf, hearsay, agent], agent.name, `${late!.address}:7946`);
    for (const { output } of [serf, hearsay]) expect(output).not.toMatch(new RegExp(`${agent.name} (127|0)\\.`));
  });
});
