/**
 * An incident in a pool of programs without an agent. Of five containers, one is killed, one is frozen, and one has a full disk.
 * `hearsay status` names all three with their causes, in a container and on another host, and does not join the pool.
 */
import { execFile } from "node:child_process";
import { describe, expect, onTestFinished, test } from "vitest";
import { mendedMs, Pool, program, waitFor } from "../harness.ts";
import { Network } from "../network.ts";
import { Container, canRunImage } from "./container.ts";

const LIMIT_MS = 3000;
const key = Buffer.alloc(32, 1).toString("base64");
/** As in `deploy/app/compose.yaml`. */
const variables = { NODE_ENV: "production", HEARSAY_SEEDS: "web", HEARSAY_BIND: "[::]:7946", HEARSAY_ENCRYPT_KEY: key };

/** A container's /var/log is a small disk. Each value needs a new page of it. */
const source = (isolate: boolean) => `
  import { createNode } from "/opt/hearsay/dist/index.js";
  import { optionsFromEnv, run } from "/opt/hearsay/dist/app.js";
  const node = await createNode({ ...optionsFromEnv(), isolate: ${isolate}, stateFile: "/var/log/state.json" });
  node.on("member-join", ({ name }) => console.log("join", name));
  process.on("SIGUSR2", () => node.counter("orders").add().then(write).catch(({ code }) => console.log(code)));
  const write = () => Promise.all([1, 2, 3, 4, 5, 6].map((i) => node.shared.set("report/" + i, "x".repeat(900))));
  await run(node);
  while (node.alive().length < 4) await new Promise((wake) => setTimeout(wake, 100));
  console.log("complete");`;

describe.skipIf(!canRunImage)("hearsay status", () => {
  test.each([false, true])("names a crash, a freeze and a full disk (isolate: %s)", async (isolate) => {
    await using network = new Network(5);
    await using pool = new Pool("status");
    const containers = network.hosts.map((host, i) => new Container(host, `web-${i}`));
    onTestFinished(() => containers.forEach((each) => void each[Symbol.dispose]()));
    const [well, , killed, frozen, full] = containers as [Container, Container, Container, Container, Container];
    const output = () => containers.map((each) => each.output).join("\n");
    const addresses = network.hosts.map(({ address }) => address);
    for (const each of containers) {
      each.write("app/app.mjs", source(isolate));
      each.addHost("web", addresses);
      await each.start(pool, ["node", "/app/app.mjs"], variables);
    }
    await waitFor(() => containers.every((each) => each.output.includes("complete")), mendedMs, output);
    const joins = output().match(/^join .*/gm);

    await full.exec(["sh", "-c", "cat /dev/zero > /var/log/filler; kill -USR2 1"]);
    await waitFor(() => full.output.includes("STATE_FILE"), mendedMs, output);
    killed.stop("SIGKILL");
    await killed.ended;
    frozen.stop("SIGSTOP");

    const elsewhere = [...network.hub.enter, "env", "-i", `HEARSAY_ENCRYPT_KEY=${key}`, ...program("hearsay")];
    for (const ask of [
      () => well.exec(["sh", "-c", "hearsay status; echo exit $?"]),
      // Two of the three seeds are in no state to answer.
      () => outputOf([...elsewhere, "status", `-seeds=${addresses.slice(2)}`]),
    ]) {
      const began = performance.now();
      const text = await ask();
      const ms = performance.now() - began;
      expect(text.split(/^(?=\S)/m), text).toEqual([
        expect.stringMatching(/^web-0 .* alive .* ready\n$/),
        expect.stringMatching(/^web-1 .* alive .* ready\n$/),
        expect.stringMatching(/^web-2 .* failed\n.*its process has ended/),
        expect.stringMatching(/^web-3 .* no answer\n.*may be frozen/),
        expect.stringMatching(/^web-4 .* alive .*\n.*state\.json.*(no space|ENOSPC|full)/i),
        "5 members, 3 in trouble\n",
        "exit 3\n",
      ]);
      expect(ms).toBeLessThan(LIMIT_MS);
    }
    expect(output().match(/^join .*/gm)).toEqual(joins);
  });
});

/** The standard output of a command, and its exit code. */
function outputOf([command, ...args]: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(command!, args, { timeout: mendedMs }, (error, out) => resolve(`${out}exit ${error?.code ?? 0}\n`));
  });
}
