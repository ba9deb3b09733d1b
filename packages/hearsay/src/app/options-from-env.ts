/** Reads the options that differ between the deployments of an application from environment variables. */

import { existsSync } from "node:fs";
import { badOption, NodeError, optionError } from "@hearsay/node/api/errors";
import { checkKeys } from "@hearsay/node/keys/encryption-key";
import { warnOnce } from "@hearsay/node/log/process-warning";
import { checkAdvertise, checkBindRange, checkSeeds } from "@hearsay/node/options/address-options";
import { isProduction, loopbackHost } from "@hearsay/node/options/loopback-rule";
import { isInsecure, textOf } from "@hearsay/node/options/variables";
import { projectPool } from "./project-pool.ts";
import { warnOfVariables } from "./variable-warnings.ts";

const KEEP_APART =
  "give each application its own HEARSAY_ENCRYPT_KEY (npx hearsay keygen) and, on a shared host, its own ports, " +
  "such as HEARSAY_BIND=127.0.0.1:7962-7977";
const SET_SEEDS = `set it to the addresses or DNS name of the application's hosts, or to 127.0.0.1 for a single host; ${KEEP_APART}`;

/** The options of `createNode` that `optionsFromEnv` returns. */
export interface EnvOptions {
  /** From `HEARSAY_SEEDS`. */
  readonly seeds: readonly string[];
  /** From `HEARSAY_BIND`. Default: ports 7946 to 7961, on loopback if all seeds are on loopback, otherwise on `0.0.0.0`. */
  readonly bind: string;
  /** From `HEARSAY_ENCRYPT_KEY`. The first key encrypts. */
  readonly keys?: readonly string[];
  /** From `HEARSAY_INSECURE`. */
  readonly insecure?: boolean;
  /** From `HEARSAY_ADVERTISE`. */
  readonly advertise?: string;
  /** From `HEARSAY_NAME`. */
  readonly name?: string;
  /** The label of the project, if no variable has an address. */
  readonly label?: string;
}

type Variables = Readonly<Record<string, string | undefined>>;

/**
 * Options for `createNode` from [environment variables](../../../../docs/guides/start-and-shutdown.md#variables). Without variables, the processes of one
 * project form a pool on loopback.
 * @param env default: `process.env`
 * @throws NodeError BAD_OPTION (also for missing seeds with `NODE_ENV=production`), BAD_KEY (also for a missing key beyond loopback or in production)
 * @example
 * const node = await createNode({ ...optionsFromEnv(), tags: { role: "web" } });
 */
export function optionsFromEnv(env: Readonly<Record<string, string | undefined>> = process.env): EnvOptions {
  const variables = checkVariables(env);
  warnOfVariables(variables);
  if (listOf(variables.HEARSAY_SEEDS).length === 0 && !isProduction(variables) && isInContainer(variables))
    warnOnce(
      "HEARSAY_CONTAINER_ALONE",
      `HEARSAY_SEEDS is not set, so this node cannot find other containers; ${SET_SEEDS}`,
    );
  return readOptions(variables);
}

/** As `optionsFromEnv`, without its warnings. */
export function readOptions(env: Variables): EnvOptions {
  const variables = checkVariables(env);
  const addresses = addressesOf(variables);
  const name = textOf(variables.HEARSAY_NAME);
  const keys = listOf(variables.HEARSAY_ENCRYPT_KEY);
  checkKeys("HEARSAY_ENCRYPT_KEY", keys);
  const insecure = isInsecure(variables.HEARSAY_INSECURE);
  if (keys.length === 0 && !insecure) checkKeyless(addresses, variables);
  return { ...addresses, ...(keys.length > 0 && { keys }), ...(insecure && { insecure }), ...(name && { name }) };
}

function checkVariables(env: Variables): Variables {
  if (typeof env !== "object" || env === null) throw badOption("env", "must be an object such as process.env");
  // `node --env-file` adds a preceding line of spaces to a name.
  const entries = Object.entries(env).map(([name, value]) => [name.trim(), value] as const);
  // The error must not quote the value, which may contain the key.
  const [option] =
    entries.find(([name, value]) => name.startsWith("HEARSAY_") && /HEARSAY_\w+=/.test(`${value}`)) ?? [];
  if (option) throw badOption(option, "contains another variable's definition; put each variable on its own line");
  return Object.fromEntries(entries);
}

function seedsOf(text: string): string[] {
  // Of the valid addresses, only IPv6 addresses begin with a bracket.
  if (/^[[({]/.test(text) && !/^\[[\da-f]*:[\da-f]*:[^\s,\]]*\]/i.test(text))
    throw optionError("HEARSAY_SEEDS", text, "must be a list without brackets", {
      hint: "separate the addresses by commas, as in 10.0.0.1:7946,10.0.0.2:7946",
    });
  return checkSeeds("HEARSAY_SEEDS", listOf(text));
}

function addressesOf(env: Variables): EnvOptions {
  const seeds = seedsOf(textOf(env.HEARSAY_SEEDS));
  const bind = textOf(env.HEARSAY_BIND);
  const advertise = textOf(env.HEARSAY_ADVERTISE);
  if (seeds.length === 0 && isProduction(env)) {
    const message = `HEARSAY_SEEDS: is not set, and NODE_ENV is production; ${SET_SEEDS}`;
    throw new NodeError("BAD_OPTION", message, { option: "HEARSAY_SEEDS" });
  }
  if (bind) checkBindRange("HEARSAY_BIND", bind, 7946);
  if (advertise) checkAdvertise("HEARSAY_ADVERTISE", advertise);
  const hosts = (advertise ? [advertise, ...seeds] : seeds).map(loopbackHost);
  if (hosts.length === 0 && !bind) return projectPool();
  const host = hosts.includes(undefined) ? "0.0.0.0" : hosts[0];
  return { seeds, bind: bind || `${host}:7946-7961`, ...(advertise && { advertise }) };
}

/** The account's key is no protection against other machines, and would merge the account's applications in production. */
function checkKeyless({ bind, advertise, seeds }: EnvOptions, env: Variables): void {
  const refuse = (problem: string, remedies: string) => {
    const steps = "node_modules/hearsay/docs/production/encryption.md#encrypt-a-running-pool";
    const ofRunningPool = `for a running pool without a key, set HEARSAY_INSECURE=true and follow ${steps}`;
    const message = `HEARSAY_ENCRYPT_KEY: is not set, and ${problem}; ${remedies}; ${ofRunningPool}`;
    return new NodeError("BAD_KEY", message, { option: "HEARSAY_ENCRYPT_KEY" });
  };
  if (isProduction(env)) throw refuse("NODE_ENV is production", KEEP_APART);
  const { host } = checkBindRange("HEARSAY_BIND", bind, 7946);
  const beyond = [...seeds, advertise ?? host, host].find((address) => !loopbackHost(address));
  if (beyond === undefined) return;
  const remedies = "set a key (npx hearsay keygen), or use only loopback addresses such as 127.0.0.1";
  throw refuse(`${beyond} is not a loopback address`, remedies);
}

function listOf(value: string | undefined): string[] {
  return textOf(value).match(/[^\s"',]+/g) ?? [];
}

/** By the marks of Kubernetes, ECS, Fly.io, systemd-nspawn, Docker and Podman. */
function isInContainer(env: Variables): boolean {
  const variables = ["KUBERNETES_SERVICE_HOST", "ECS_CONTAINER_METADATA_URI_V4", "FLY_MACHINE_ID", "container"];
  return variables.some((name) => env[name]) || existsSync("/.dockerenv") || existsSync("/run/.containerenv");
}
