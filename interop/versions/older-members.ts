/** Test pools in which some members run an earlier release. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { expect, vi } from "vitest";
import * as present from "../../packages/hearsay/src/node.ts";
import { released } from "../../scripts/released.mjs";

/** Runs a story in which the test pool asks `isOlder` at each start whether the member runs the release. */
export async function withRelease<T>(commit: string, isOlder: (name: string) => boolean, story: () => Promise<T>) {
  const path = join(await released(commit), "packages/hearsay/dist/node.js");
  const older: typeof present = createRequire(import.meta.url)(path);
  const createOlder = vi.fn(older.createNodeOn);
  const { createNodeOn } = present;
  using _ = vi.spyOn(present, "createNodeOn").mockImplementation((platform, options) => {
    const create = isOlder(options?.name ?? "") ? createOlder : createNodeOn;
    return create(platform, options);
  });
  const result = await story();
  expect(createOlder).toHaveBeenCalled();
  return result;
}
