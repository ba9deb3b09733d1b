// @ts-check
/**
 * The shards of the whole test suite, each with a budget of 30 minutes on two cores: `SHARD=swarm-1 npm test`.
 *
 *   node scripts/shards.mjs      prints the names as a JSON array
 */
import { isMain, SetupError } from "./bootstrap.mjs";
import { interopFiles, unitFiles } from "./test-files.mjs";

/**
 * A file belongs to the first shard whose pattern matches its path. A shard that outgrows its time gives a folder to a new one.
 * @type {Record<string, RegExp>}
 */
const shards = {
  "swarm-1": /^tests\/node-swarm\/seeds-[12]\./,
  "swarm-2": /^tests\/node-swarm\/seeds-[34]\./,
  "swarm-3": /^tests\/node-swarm\/seeds-[56]\./,
  "swarm-4": /^tests\/node-swarm\/seeds-[78]\./,
  checkers: /^tests\/(node-swarm|machine-swarm|cloud-year|link-matrix|owner-model|compatibility|order)\//,
  restarts: /^tests\/restarts\//,
  state: /^(tests|packages\/features\/src)\/(state|counters)\//,
  fleet: /^(tests\/(rollouts|zones)|packages\/fleet)\//,
  simulator: /^(tests\/(simulator|planner)|packages\/(sim|experiments|dashboard))\//,
  membership: /^tests\//,
  "socket-io": /^(interop|packages\/features\/src)\/socket-io\//,
  features: /^packages\/features\//,
  frame: /^packages\//,
  traffic: /^interop\/deploy\/(frozen|rolling|shell)\./,
  deploy: /^interop\/(deploy|clients|monitoring)\//,
  frameworks: /^interop\/programs\/(hocuspocus|keyv|loaders|nextjs|questions|rate-limiters|runtimes)\./,
  programs: /^interop\/programs\//,
  package: /^interop\/package\//,
  pages: /^interop\/pages\//,
  versions: /^interop\/versions\//,
  data: /^interop\/(state|channels|nemesis)\//,
  agents: /^interop\//,
};

export const shardNames = Object.keys(shards);

/** The paths of a shard's test files. The tests in `interop/long` run only by name, and have no shard. Throws SetupError.
 *  @param {string} name */
export function filesOfShard(name) {
  if (!shardNames.includes(name))
    throw new SetupError(`SHARD must be one of ${shardNames.join(", ")}, received "${name}"`);
  const files = [...unitFiles, ...interopFiles].filter((file) => file.endsWith(".test.ts"));
  return files.filter((file) => shardNames.find((shard) => shards[shard]?.test(file)) === name);
}

if (isMain(import.meta.url)) console.log(JSON.stringify(shardNames));
