import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

const root = fileURLToPath(new URL("./", import.meta.url));
const packages = `${root}packages/`;

const unitTests = ["packages/*/src/**/*.test.ts", "tests/**/*.test.ts"];
/**
 * What a file must not share its context for. `vi.mock` has no effect on a module that an earlier file has loaded. All nodes of a thread
 * share one timer, which the fake timers of another file could stop.
 */
const isolating = /vi\.mock\(|\bcreate(Node|Memberlist|Device)\(|running-agents|systemPlatform|testing\/variants/;
const isolatedTests = ["packages", "tests"]
  .flatMap((folder) =>
    readdirSync(root + folder, { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
  )
  .filter((name) => /^(packages\/[a-z]+\/src|tests)\/.*\.test\.ts$/.test(name))
  .filter((name) => isolating.test(readFileSync(root + name, "utf8")));

const common = {
  // For tests that hang: nothing that they assert depends on how busy the machine is.
  testTimeout: 300_000,
  hookTimeout: 300_000,
  expect: { poll: { timeout: 240_000 } },
  // Vitest's own choice leaves one core idle: on two cores that is one worker.
  maxWorkers: Math.max(2, availableParallelism() - 1),
};

export default defineConfig({
  resolve: {
    // Tests read the sources, so a failing line points at TypeScript and no build is needed between edit and run.
    alias: [
      { find: /^@hearsay\/([a-z]+)$/, replacement: `${packages}$1/src/index.ts` },
      { find: /^@hearsay\/([a-z]+)\/(.+)$/, replacement: `${packages}$1/src/$2.ts` },
      { find: /^hearsay$/, replacement: `${packages}hearsay/src/index.ts` },
      { find: /^hearsay\/testing$/, replacement: `${packages}hearsay/src/test-pool/index.ts` },
      { find: /^hearsay\/(.+)$/, replacement: `${packages}hearsay/src/$1.ts` },
    ],
  },
  test: {
    // Keeps compiled modules between runs: most of the time of a run of a few files.
    experimental: { fsModuleCache: true },
    projects: [
      // All unit tests, for work on a few files: npm test -- --project unit packages/core
      { extends: true, test: { ...common, name: "unit", include: unitTests } },
      // The same tests in two parts, for whole runs: one context in each worker spares loading all packages again for every file.
      // `!` and not `exclude`, which would undo the one of the command line.
      {
        extends: true,
        test: {
          ...common,
          name: "unit-shared",
          include: [...unitTests, ...isolatedTests.map((name) => `!${name}`)],
          isolate: false,
          setupFiles: ["tests/new-timers.ts"],
        },
      },
      { extends: true, test: { ...common, name: "unit-isolated", include: isolatedTests } },
      {
        extends: true,
        test: {
          ...common,
          name: "interop",
          include: ["interop/**/*.test.ts"],
          // After the unit tests, which leave no time to the agents.
          sequence: { groupOrder: 1 },
        },
      },
      // Minutes each; by hand: npm test -- --project long
      { extends: true, test: { name: "long", include: ["interop/long/*.ts"], testTimeout: 1_200_000 } },
    ],
  },
});
