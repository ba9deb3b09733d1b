/** Test pools in which some members run the last release. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { expect, vi } from "vitest";
import * as present from "../../packages/hearsay/src/node.ts";
import { released } from "../../scripts/released.mjs";

/** Runs a story in which the test pool asks `isOld` at each start whether the member runs the release. */
export async function withLastRelease<T>(isOld: (name: string) => boolean, story: () => Promise<T>) {
  const path = join(await released(), "packages/hearsay/dist/node.js");
  const old: typeof present = createRequire(import.meta.url)(path);
  const createOld = vi.fn(old.createNodeOn);
  const { createNodeOn } = present;
  using _ = vi.spyOn(present, "createNodeOn").mockImplementation((platform, options) => {
    const create = isOld(options?.name ?? "") ? createOld : createNodeOn;
    return create(platform, options);
  });
  const result = await story();
  expect(createOld).toHaveBeenCalled();
  return result;
}
