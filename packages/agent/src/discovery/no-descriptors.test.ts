/** Without a free file descriptor, Node.js cannot list the network interfaces and throws, here in a timer. */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { needsLinux } from "../../../../tests/needs.ts";

/** For a process of its own. */
const built = fileURLToPath(new URL("../../dist/discovery/", import.meta.url));
const loopback = Object.entries(networkInterfaces()).find(([, all]) => all?.some(({ internal }) => internal))?.[0];

test.skipIf(!existsSync(built) || loopback === undefined)(
  "discovery goes on with the interfaces that it knows",
  needsLinux("netlink sockets"),
  () => {
    const script = `
    import { closeSync, openSync } from "node:fs";
    import { networkInterfaces } from "node:os";
    import { LinkScope } from ${JSON.stringify(`${built}interfaces.js`)};
    import { openMulticastLink } from ${JSON.stringify(`${built}link.js`)};
    const options = { family: 4, interfaceName: ${JSON.stringify(loopback)}, receive() {}, onProblem: console.log };
    const scope = new LinkScope();
    const link = await openMulticastLink(options);
    const open = [];
    try { for (;;) open.push(openSync("/dev/null")); } catch {}
    try { networkInterfaces(); } catch { console.log("not listed"); }
    scope.refresh();
    link.refresh();
    console.log(scope.has("127.0.0.1"), link.isUseless);
    for (const fd of open) closeSync(fd);
    await link.close();
  `;
    const limited = ["-c", 'ulimit -n 64; exec "$0" --input-type=module --eval "$1"', process.execPath, script];
    const { stdout, stderr } = spawnSync("sh", limited, { encoding: "utf8" });
    expect({ stdout, stderr }).toEqual({ stdout: "not listed\ntrue false\n", stderr: "" });
  },
);
