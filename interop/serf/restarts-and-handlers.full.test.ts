/** Event handlers through restarts, moves and prunes, in pools that also have a Serf agent and an agent of the last release. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { findHttpPeers } from "../../scripts/peers.mjs";
import { released } from "../../scripts/released.mjs";
import { type Agent, all, hasSerf, mendedMs, Pool, runCli, sleep, untilAllSee, waitFor } from "../harness.ts";

const { nginx } = findHttpPeers();
const folder = mkdtempSync(join(tmpdir(), "hearsay-restarts-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const cli = (at: Agent, command: string, ...args: string[]) =>
  runCli("serf", [command, `-rpc-addr=${at.rpc}`, ...args]);

/** A Serf agent and an agent of the last release. */
async function otherAgents(pool: Pool, seed: Agent): Promise<[Agent, Agent]> {
  const checkout = await released();
  return Promise.all([pool.serf({ join: seed }), pool.hearsay({ join: seed, checkout })]);
}

/** Adds an address at a join, and removes it at a departure. nginx answers each request with the list that it has loaded. */
const BALANCER = `cd "$(dirname "$0")"
for address in $(cut -f2); do
  grep -vxF "$address" backends > next
  if [ "$SERF_EVENT" = member-join ]; then echo "$address" >> next; fi
  mv next backends
done
echo "upstream web { $(sed 's/.*/server &:8081;/' backends) } map 0 \\$backends { default '$(xargs < backends)'; }" > next
mv next web.conf
kill -HUP "$(cat nginx.pid)"
`;

describe.skipIf(!hasSerf || !nginx)("with a Serf agent and an agent of the last release", () => {
  test("a reboot event stops each new agent once, whichever member finds it afterwards", async () => {
    await using pool = new Pool("reboot");
    const log = join(folder, "events");
    const flags = [
      `-event-handler=user=echo $SERF_SELF_NAME $SERF_USER_EVENT >> ${log}; ` +
        `test $SERF_USER_EVENT != reboot || kill -KILL $(cat ${folder}/$SERF_SELF_NAME.pid)`,
    ];
    const boot = async ({ name, address }: Pick<Agent, "name" | "address">) => {
      rmSync(join(folder, `${name}.pid`), { force: true });
      const agent = await pool.hearsay({ name, address, flags });
      writeFileSync(join(folder, `${name}.pid`), String(agent.pid));
      return agent;
    };
    const first = await Promise.all([1, 2, 3].map(() => boot(pool.place("new"))));
    const [serf, old] = await otherAgents(pool, first[0]!);
    await cli(serf, "join", ...first.map(({ gossip }) => gossip));
    await untilAllSee(pool.agents, all(pool.agents));

    for (const agent of first) agent.mayEnd();
    await cli(serf, "event", "reboot");
    await waitFor(() => first.every(({ running }) => !running));
    // The time of the reboot. An event's age omits its time in transit, which reaches a second on a busy machine.
    await sleep(5000);
    const second = await Promise.all(first.map(boot));
    for (const [i, finder] of [serf, old, second[0]!].entries()) await cli(finder, "join", second[i]!.gossip);
    // Both other agents read states with ages, and send their history once more.
    for (const finder of [serf, old]) await cli(finder, "join", ...second.map(({ gossip }) => gossip));

    await cli(old, "event", "-coalesce=false", "deploy");
    const lines = () => readFileSync(log, "utf8").trim().split("\n").sort();
    await waitFor(() => second.every(({ name }) => lines().includes(`${name} deploy`)));
    expect(lines()).toEqual(second.flatMap(({ name }) => [`${name} deploy`, `${name} reboot`]));

    // A member that reads the ages wrongly would get no event from such a state.
    const replaying = { join: second[0]!, flags: ["-replay"] };
    const checkout = await released();
    await Promise.all([serf.kill(), old.kill()]);
    const readers = await Promise.all([pool.serf(replaying), pool.hearsay({ ...replaying, checkout })]);
    await waitFor(() => readers.every(({ output }) => output.includes("user-event: reboot")));
  });

  test("nginx, kept by one handler, lists the living members after a move, a replacement and a prune", async () => {
    await using pool = new Pool("balancer");
    const { address } = pool.place("nginx");
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
    const files = {
      "balancer.sh": BALANCER,
      backends: "",
      "web.conf": "map 0 $backends { default ''; }",
      "nginx.conf": `daemon off; pid nginx.pid; events {}
        http { access_log off; keepalive_timeout 0; ${paths.join(" ")}
          include web.conf;
          server { listen ${address}:8080; return 200 $backends; }
        }`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
    const proxy = pool.run([nginx!, "-p", folder, "-e", "stderr", "-c", "nginx.conf"]);
    const proxyEnded = new Promise((resolve) => proxy.once("exit", resolve));
    // SIGKILL would leave the worker process behind.
    await using _stop = {
      async [Symbol.asyncDispose]() {
        proxy.kill("SIGTERM");
        await proxyEnded;
      },
    };
    const untilListed = async (...agents: Agent[]) => {
      const expected = String(agents.map((agent) => agent.address).sort());
      let listed: string | undefined;
      const isRight = async () => {
        listed = await fetch(`http://${address}:8080`)
          .then((response) => response.text())
          .catch(() => undefined);
        return String(listed?.split(" ").sort()) === expected;
      };
      await waitFor(isRight, mendedMs, () => `nginx lists ${listed} instead of ${expected}`);
    };
    await untilListed();

    const handler = `-event-handler=member-join,member-leave,member-failed=sh ${folder}/balancer.sh`;
    const balancer = await pool.hearsay({ flags: [handler] });
    const staying = [balancer, ...(await otherAgents(pool, balancer))];
    const web = await pool.serf({ name: "web", join: balancer });
    await untilListed(...staying, web);

    // The new process is up already, so that its join falls into one batch with the departure.
    const moved = await pool.serf({ name: "web" });
    const hasLogged = (type: string, member: string) => () =>
      balancer.events().some((event) => event.type === type && event.member === member);
    const leaving = web.leave();
    await waitFor(hasLogged("member-leave", "web"));
    await cli(moved, "join", balancer.gossip);
    await leaving;
    await untilListed(...staying, moved);

    // The replacement joins before its predecessor is declared failed. The marker's join follows that verdict in the handler's queue.
    await moved.kill();
    const replacement = await pool.hearsay({ name: "web-2", address: moved.address, join: balancer });
    await untilAllSee([balancer], { ...all([...staying, replacement]), web: "failed" });
    const marker = await pool.serf({ join: balancer });
    await untilListed(...staying, replacement, marker);

    await replacement.leave();
    await cli(balancer, "force-leave", "-prune", replacement.name);
    await waitFor(hasLogged("member-reap", replacement.name));
    await untilListed(...staying, marker);
  });
});
