/**
 * Event handlers keep the files of the real HAProxy, which refuses two servers of one name.
 * One or two handlers write the files, without a lock, beside a notifier that has no filter and hangs.
 */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, type HearsayNode, type NodeOptions } from "hearsay";
import { expect, onTestFinished, test } from "vitest";
import { findHttpPeers } from "../../scripts/peers.mjs";
import { mendedMs, Pool, waitFor } from "../harness.ts";

const { haproxy } = findHttpPeers();

/** Appends a server at a join, and deletes it slowly at a departure. HAProxy checks each version of the file. */
const EDIT = `cd "$(dirname "$0")"
test "$SERF_EVENT" = member-join || sleep 0.3
while read -r name address rest; do
  case $SERF_EVENT,$1 in
    member-join,*) echo "server $name $address:80" >> "$1" ;;
    *-name) sed -i "/^server $name /d" "$1" ;;
    *-address) sed -i "/ $address:80$/d" "$1" ;;
  esac
  ${haproxy} -c -q -f main -f "$1" || cat "$1" >> refused
  echo "$SERF_EVENT $name" >> "$1.log"
done
`;
const JOINS = "member-join[role=web]";
const DEPARTURES = "member-leave,member-failed";
/** The name of a list has its number of handlers, and the key by which they delete. */
const byName = ["one-name", "two-name"];
const lists = [...byName, "one-address", "two-address"];

test.skipIf(!haproxy)("HAProxy lists the living members after a move, a replacement and a force-leave", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-haproxy-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const read = (name: string) => readFileSync(join(folder, name), { encoding: "utf8", flag: "a+" });
  await using pool = new Pool("haproxy");
  const stats = `${pool.place("stats").address}:8080`;
  write("edit", EDIT);
  write(
    "main",
    `global\nmaxconn 10\ndefaults\nmode http\nfrontend stats\nbind ${stats}\nstats uri /\nstats show-legends\n`,
  );
  for (const list of lists) write(list, `backend ${list}\n`);
  const handlers = lists.flatMap((list) => {
    const filters = list.startsWith("one") ? [`${JOINS},${DEPARTURES}`] : [JOINS, DEPARTURES];
    return filters.map((filter) => `${filter}=sh ${folder}/edit ${list}`);
  });
  // The notifier hangs from the first failure until the test ends.
  write("hang", "");
  using _hanging = { [Symbol.dispose]: () => rmSync(join(folder, "hang")) };
  handlers.push(`*=while test "$SERF_EVENT" = member-failed -a -e ${folder}/hang; do sleep 0.2; done`);
  const agent = await pool.hearsay({ flags: handlers.map((handler) => `-event-handler=${handler}`) });

  async function startServer(name: string, options: NodeOptions = {}) {
    const bind = `${pool.place(name).address}:7946`;
    const node = await createNode({
      name,
      bind,
      seeds: [agent.gossip],
      insecure: true,
      tags: { role: "web" },
      ...options,
    });
    onTestFinished(() => node.close());
    return node;
  }
  function untilHandled(event: string, times = 1) {
    const logs = () => lists.map((list) => read(`${list}.log`));
    const isHandled = () => logs().every((log) => log.split(`${event}\n`).length > times);
    return waitFor(isHandled, mendedMs, () => `${event} is missing:\n${logs().join("\n")}`);
  }
  async function expectServers(checked: readonly string[], ...nodes: HearsayNode[]) {
    expect(read("refused")).toBe("");
    const proxy = pool.run([haproxy!, "-db", "-C", folder, "--", "main", ...checked]);
    let table = "";
    await waitFor(async () => {
      table = await fetch(`http://${stats}/;csv`).then(
        (response) => response.text(),
        () => "",
      );
      return table !== "";
    });
    proxy.kill("SIGKILL");
    await once(proxy, "exit");
    const servers = Array.from(table.matchAll(/^([\w-]+),(\w+),.*,([\d.]+):80,/gm), (row) => row.slice(1).join(" "));
    const living = checked.flatMap((list) => nodes.map(({ name, address }) => `${list} ${name} ${address}`));
    expect(servers.sort()).toEqual(living.sort());
  }

  const web = await startServer("web");
  await untilHandled("member-join web");
  await web.leave();
  const moved = await startServer("web");
  await untilHandled("member-leave web");
  await untilHandled("member-join web", 2);
  await expectServers(lists, moved);

  // Without state a node has no crash watchers, so its replacement joins before probes find its failure.
  const predecessor = await startServer("predecessor", { state: false });
  await untilHandled("member-join predecessor");
  await predecessor.close();
  const replacement = await startServer("replacement", { bind: `${predecessor.address}:7946` });
  await untilHandled("member-failed predecessor");
  await untilHandled("member-join replacement");
  await expectServers(lists, moved, replacement);

  await moved.forceLeave("predecessor");
  await untilHandled("member-leave predecessor");
  // This join would follow a repeated join in the queue.
  const last = await startServer("last");
  await untilHandled("member-join last");
  await expectServers(byName, moved, replacement, last);
});
