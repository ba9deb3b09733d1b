/** Pools of the last release without a key are upgraded. A pool with `insecure` is then encrypted by the steps of docs/production/encryption.md. */
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { buildTimeoutMs, released } from "../../scripts/released.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";
import { launch, mayEnd, waitFor } from "../harness.ts";

const program = fileURLToPath(new URL("keyless-member.mjs", import.meta.url));
const key = Buffer.alloc(32, 1).toString("base64");
const home = mkdtempSync(join(tmpdir(), "hearsay-home-"));
afterAll(() => rmSync(home, { recursive: true }));

let release: string;
beforeAll(async () => {
  release = await released();
}, buildTimeoutMs);

interface Deploy {
  /** A checkout with its `dist`. */
  readonly checkout: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly options?: object;
}

let processes = 0;

class Member {
  readonly written: string[] = [];
  readonly failed: string[] = [];
  data: { peers: number; encrypted: boolean; count: number; keys: string[] } | undefined;
  errors = "";
  readonly child;

  constructor({ checkout, env, options = {} }: Deploy, bind: string, seeds: readonly string[]) {
    this.child = launch([process.execPath, program, checkout, `p${processes++}`, JSON.stringify(options)], {
      HOME: home,
      NODE_ENV: "production",
      HEARSAY_NAME: bind,
      HEARSAY_BIND: bind,
      HEARSAY_SEEDS: seeds.join(),
      ...env,
    });
    this.child.stderr!.on("data", (text) => (this.errors += text));
    createInterface({ input: this.child.stdout! }).on("line", (line) => {
      const [kind, value] = line.split(" ") as [string, string];
      if (kind === "data") this.data = JSON.parse(value);
      else (kind === "wrote" ? this.written : this.failed).push(value);
    });
  }

  /** Asks for the member's data, and returns the latest answer. */
  ask(command: "show" | "rest" = "show") {
    this.child.stdin!.write(`${command}\n`);
    return this.data;
  }

  async leave(): Promise<void> {
    mayEnd(this.child).stdin!.end();
    expect(await once(this.child, "close"), this.errors).toEqual([0, null]);
  }
}

const freeAddress = async () => `${loopback}:${await freePort()}`;

/** Starts three members as the first deploy says, and replaces them in turn for each further one. No write may be lost, and no member may fail. */
async function roll(first: Deploy, ...deploys: Deploy[]): Promise<void> {
  const seeds = [await freeAddress(), await freeAddress(), await freeAddress()];
  const members = seeds.map((bind) => new Member(first, bind, seeds));
  const everyone = [...members];
  const explain = () => members.map(({ errors }) => errors).join("\n");
  const untilWhole = () =>
    waitFor(() => members.every((one) => one.ask()?.peers === 2 && one.written.length > 2), undefined, explain);
  await untilWhole();

  for (const deploy of deploys) {
    for (const [i, bind] of seeds.entries()) {
      await members[i]!.leave();
      members[i] = new Member(deploy, bind, seeds);
      everyone.push(members[i]);
      await untilWhole();
    }
  }

  for (const member of members) member.ask("rest");
  await expect
    .poll(() => {
      const keys = everyone.flatMap(({ written }) => written).sort();
      return members.map((member) => {
        const { keys: held = [], count = 0, encrypted } = member.ask() ?? {};
        return { lost: keys.filter((key) => !held.includes(key)), uncounted: keys.length - count, encrypted };
      });
    })
    .toEqual(Array(3).fill({ lost: [], uncounted: 0, encrypted: true }));
  expect(everyone.flatMap(({ failed }) => failed)).toEqual([]);
  for (const member of members) await member.leave();
}

test("a pool with insecure is upgraded, and then encrypted", async () => {
  await roll(
    { checkout: release, env: { HEARSAY_INSECURE: "true" } },
    { checkout: root, env: { HEARSAY_INSECURE: "true" } },
    {
      checkout: root,
      env: { HEARSAY_INSECURE: "true", HEARSAY_ENCRYPT_KEY: key },
      options: { verifyIncoming: false, verifyOutgoing: false },
    },
    { checkout: root, env: { HEARSAY_ENCRYPT_KEY: key } },
  );
  expect(existsSync(join(home, ".hearsay"))).toBe(false);
});

test("a pool with its account's key is upgraded", async () => {
  const env = { NODE_ENV: "", HOME: mkdtempSync(join(home, "account-")) };
  await roll({ checkout: release, env }, { checkout: root, env });
});
