/**
 * Runs the demos of `examples/designs` as `npm run design` does, on the oldest supported Node.js.
 * Each demo reaches its outcome, and leaves no process or file.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, type TestContext, test } from "vitest";
import { root, run } from "../../scripts/bootstrap.mjs";
import { bringNode, nodeVersions } from "../../scripts/peers.mjs";
import { needsUnix } from "../../tests/needs.ts";

let node: string;
beforeAll(async () => {
  node = await bringNode(nodeVersions.oldest);
});

/** Starts a demo with its own process group and temporary folder. */
function start({ onTestFinished }: TestContext, name: string, variables = {}) {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-design-test-"));
  const env = { ...process.env, TMPDIR: folder, ...variables };
  const child = spawn(node, ["scripts/design.mjs", name], { cwd: root, env, detached: true });
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  onTestFinished(async () => {
    child.kill();
    await closed;
    rmSync(folder, { recursive: true });
  });
  return {
    pid: child.pid!,
    output: () => output,
    /** The lines of a process that contain the text. */
    linesOf: (process: string, text: string) =>
      [...output.matchAll(new RegExp(`^  ${process} +\\| (.*${text}.*)`, "gm"))].map(([, line]) => line),
    /** Also checks that no process and no file remains. */
    async endsWith(exitCode: number) {
      expect(await closed, output).toEqual([exitCode, null]);
      expect(() => process.kill(-child.pid!, 0)).toThrow("ESRCH");
      expect(readdirSync(folder)).toEqual([]);
    },
  };
}

// The firmware's demo mostly waits, so the others run beside it, one at a time.
describe.concurrent("devices", needsUnix("process groups"), () => {
  test("firmware", async (context) => {
    const demo = start(context, "firmware");
    await demo.endsWith(0);
    const boots = [1, 2, 3, 4].map((n) => demo.linesOf(`meter-${n}`, "booted").join().match(/\d\.0/g)!.join(" "));
    // A hash selects 1 % of the devices, so a second canary is rare but right.
    expect(new Set(boots), demo.output()).toEqual(new Set(["1.0 2.0", "1.0 2.0 3.0 2.0"]));
    expect(demo.linesOf("release-2", "2.0 is complete")).toHaveLength(1);
    expect(demo.linesOf("release-3", "3.0 is rolled back")).toHaveLength(1);
    // The report follows the canary's return.
    expect(demo.output().split("3.0 is rolled back")[1]).not.toContain("booted");
  });
});

describe.concurrent("servers", needsUnix("process groups"), () => {
  describe("outcomes", { concurrent: false }, () => {
    test("member-list", async (context) => {
      const demo = start(context, "member-list");
      await demo.endsWith(0);
      const urls = Array.from(demo.output().matchAll(/GET (\S+): 200 Hello/g), ([, url]) => url);
      expect(new Set(urls).size).toBe(3);
      expect(demo.linesOf("web-3", "active").join("\n")).toMatch(
        new RegExp(
          `active: ${urls.join(", ")}\nactive: ${urls[1]}, ${urls[2]}\nactive: ${urls[2]}(\nactive: none)?$`,
          "s",
        ),
      );
    });

    test("cluster-totals", async (context) => {
      const demo = start(context, "cluster-totals");
      await demo.endsWith(0);
      for (const name of ["web-1", "web-2", "web-3"]) {
        const lines = demo.linesOf(name, "requests: ");
        expect(lines).toContain("requests: 12, mean load: 4.0");
        expect(lines).toContain("requests: 15, mean load: 2.0");
        expect(lines.at(-1)).toContain("requests: 15,");
      }
      expect(demo.linesOf("web-1", "requests: ")).toContain("requests: 12, mean load: 1.5");
    });

    test("signed-pool", async (context) => {
      const demo = start(context, "signed-pool");
      await demo.endsWith(0);
      expect(demo.linesOf("stranger", "memberKeys")).toEqual([expect.stringContaining("restart them")]);
      for (const name of ["web-1", "web-2", "web-3"]) {
        const lists = demo.linesOf(name, "members: ");
        expect(lists).toContain("members: web-1, web-2, web-3");
        expect(lists.join()).not.toContain("stranger");
      }
    });

    test("two-data-centres", async (context) => {
      const demo = start(context, "two-data-centres");
      await demo.endsWith(0);
      const banners = ["banner: Welcome", "banner: Sale today", "banner: Sold out"];
      expect(demo.linesOf("eu-1", "banner: ")).toEqual(banners.slice(0, 2));
      for (const name of ["eu-2", "eu-3", "us-1", "us-2", "us-3"])
        expect(demo.linesOf(name, "banner: "), name).toEqual(banners);
    });
  });

  describe("nothing remains", { concurrent: false }, () => {
    test.for([
      { cause: "Ctrl-C", send: (pid: number) => process.kill(-pid, "SIGINT"), exitCode: 130 },
      { cause: "SIGTERM to the script alone", send: (pid: number) => process.kill(pid, "SIGTERM"), exitCode: 143 },
    ])("after $cause", async ({ send, exitCode }, context) => {
      const demo = start(context, "firmware");
      await context.expect.poll(demo.output).toContain("| ready");
      send(demo.pid);
      await demo.endsWith(exitCode);
    });

    test("after a program has failed", async (context) => {
      const fault = encodeURIComponent('if (process.env.HEARSAY_NAME === "web-2") process.exit(1)');
      const demo = start(context, "member-list", { NODE_OPTIONS: `--import=data:text/javascript,${fault}` });
      await demo.endsWith(1);
      expect(demo.output()).toContain("web-2 has ended");
    });
  });
});

// Only the published types accept `undefined` for an option, so the type check of the sources cannot cover the designs.
test("the designs compile against the published types, with the strict options of the sources", async () => {
  const args = [
    join(root, "node_modules/typescript/bin/tsc"),
    "-p",
    join(root, "interop/programs/tsconfig.designs.json"),
  ];
  expect(await run(process.execPath, args)).toMatchObject({ code: 0, output: "" });
});

test("examples/README.md lists all examples", () => {
  const page = readFileSync(join(root, "examples/README.md"), "utf8");
  const names = readdirSync(join(root, "examples")).filter((name) => name !== "README.md");
  expect(names.filter((name) => !page.includes(`](${name}`))).toEqual([]);
});
