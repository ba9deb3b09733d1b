/** Files between real nodes, in this thread and isolated. `file-service.slow.test.ts` has the cases. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, describe, expect, test } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { Nodes, outcome, variants } from "../../../../node/src/testing/variants.ts";
import type { PoolFile } from "./file-api.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-node-files-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

describe.each(variants)("$where", (variant) => {
  const here = test.skipIf(variant.missing);
  const nodes = new Nodes(variant);
  afterEach(() => nodes.close());

  here("a file travels in an encrypted pool", async () => {
    const path = join(folder, "image");
    const content = Buffer.alloc(600_000, "0123456789a");
    writeFileSync(path, content);
    const keys = [Buffer.alloc(16, 1).toString("base64")];
    const [a, b] = await nodes.pool(["a", "b"], () => ({ keys, files: { maxUploads: 1 } }));
    expect(a.local().capabilities).not.toContain("f");
    expect(await a.files()).toEqual([]);
    expect(await outcome(() => a.publishFile(join(folder, "missing")))).toBe("FILE_STORAGE");
    expect(await outcome(() => a.publishFile(path, { version: "a\nb" }))).toBe("BAD_OPTION");
    const published = await a.publishFile(path, { version: "1" });
    while ((await b.files()).length === 0) await new Promise((resolve) => setImmediate(resolve));
    const seen: PoolFile[] = [];
    b.on("file-progress", (file) => seen.push(file));
    const fetched = await b.fetchFile("image");
    expect(fetched).toMatchObject({ version: "1", root: published.root, state: "complete" });
    expect(readFileSync(fetched.path!).equals(content)).toBe(true);
    await until(() => seen.at(-1)?.state === "complete");
    // Its key is hidden from programs, and members that use no files announce nothing.
    expect(b.shared.count()).toBe(0);
    await until(() => a.member("b")!.capabilities.includes("f"));
    expect(await outcome(() => b.fetchFile("image", { signal: AbortSignal.abort() }))).toBe("ABORTED");
    await b.close();
    expect(await outcome(() => b.files())).toBe("CLOSED");
  });
});
