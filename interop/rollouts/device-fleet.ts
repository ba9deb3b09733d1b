/** A pool of three agents that are gateways, and a fleet of device processes, which install two versions: one works, the other does not. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "vitest";
import { mendedMs, Pool, program, runCli, waitFor } from "../harness.ts";

export interface FleetOptions {
  readonly devices: number;
  /** As the flags of `hearsay device`. */
  readonly awake: string;
  readonly period: string;
  /** The stages of the good version. */
  readonly stages: string;
  /** How long a stage must be healthy. */
  readonly time: string;
  /** Begin with the bad version when all devices have the good one. */
  readonly isOneByOne?: boolean;
}

const script = (folder: string) => `#!/bin/sh
cd ${folder}/$SERF_SELF_NAME
case $HEARSAY_ROLLOUT in
  version) cat "$HEARSAY_ROLLOUT_NAME" ;;
  apply)
    echo "$HEARSAY_BEFORE -> $HEARSAY_VERSION" >> "$HEARSAY_ROLLOUT_NAME.log"
    if [ -n "$HEARSAY_FILE" ]; then cp "$HEARSAY_FILE" image; fi
    echo "$HEARSAY_VERSION" > "$HEARSAY_ROLLOUT_NAME" ;;
  check) [ "$HEARSAY_ROLLOUT_NAME" = good ] || ! grep -q 2 bad ;;
esac
`;

/** Rolls the versions out, and checks which devices have installed them. */
export async function rollOutToDevices(options: FleetOptions): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-fleet-"));
  try {
    await using pool = new Pool("fleet");
    await run(pool, folder, options);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function run(pool: Pool, folder: string, options: FleetOptions): Promise<void> {
  const command = join(folder, "install.sh");
  writeFileSync(command, script(folder));
  chmodSync(command, 0o755);
  const flags = ["-profile=local", "-devices", "-rollout-operator=any"];
  const first = await pool.hearsay({ flags });
  const gateways = [first, ...(await Promise.all([1, 2].map(() => pool.hearsay({ flags, join: first }))))];
  const hearsay = (words: readonly string[]) => runCli("hearsay", [...words, `-rpc-addr=${first.rpc}`]);

  let output = "";
  const names = Array.from({ length: options.devices }, (_, index) => {
    const { name, address } = pool.place("device");
    mkdirSync(join(folder, name));
    for (const rollout of ["good", "bad"]) writeFileSync(join(folder, name, rollout), "1\n");
    const device = pool.run([
      ...program("hearsay"),
      "device",
      "-insecure",
      `-name=${name}`,
      `-folder=${join(folder, name, "files")}`,
      `-bind=${address}`,
      ...gateways.map(({ gossip }) => `-join=${gossip}`),
      `-awake=${options.awake}`,
      `-period=${options.period}`,
      `-power=${index % 2 === 0 ? "mains" : "battery"}`,
      "-rollout-operator=any",
      `-rollout=good=${command}`,
      `-rollout=bad=${command}`,
    ]);
    for (const stream of [device.stdout!, device.stderr!]) {
      stream.setEncoding("utf8").on("data", (text: string) => {
        output += `${name}: ${text}`;
      });
    }
    return name;
  });
  const read = (name: string, file: string) => readFileSync(join(folder, name, file), "utf8").trim();
  const until = async (condition: () => boolean | Promise<boolean>) => {
    await waitFor(condition, mendedMs, () => output.slice(-20_000));
  };
  const isOver = async (name: string, phase: string) => (await hearsay(["rollout", "status", name])).includes(phase);

  const image = join(folder, "good");
  writeFileSync(image, "a new firmware");
  await hearsay(["publish", "-version=2", image]);
  await until(async () => (await hearsay(["devices"])).includes(`devices   ${options.devices},`));
  const time = `-for=${options.time}`;
  await hearsay(["rollout", "start", `-stages=${options.stages}`, time, "-require-files=false", "good", "2"]);
  // Reading files costs less than the command.
  const hasGood = () => names.every((name) => read(name, "good") === "2");
  if (options.isOneByOne) await until(async () => hasGood() && (await isOver("good", "complete")));
  await hearsay(["rollout", "start", "-stages=10%,100%", "-at-least=1", time, "bad", "2"]);
  // A poll can miss the bad version, which is soon rolled back. The log stays.
  await until(() =>
    names.some((name) => existsSync(join(folder, name, "bad.log")) && read(name, "bad.log").endsWith("2 -> 1")),
  );
  await until(() => hasGood() && names.every((name) => read(name, "bad") === "1"));
  await until(() => isOver("bad", "rolled back"));
  await until(() => isOver("good", "complete"));
  expect(names.map((name) => `${read(name, "good")} ${read(name, "image")}`)).toEqual(
    names.map(() => "2 a new firmware"),
  );
  const canaries = names.flatMap((name) => {
    try {
      return [read(name, "bad.log")];
    } catch {
      return [];
    }
  });
  expect(canaries).toEqual(new Array(Math.ceil(options.devices / 10)).fill("1 -> 2\n2 -> 1"));
}
