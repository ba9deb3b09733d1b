/** Files among processes that are killed, that send damaged data, and whose disk is full. `bench/content.mjs` measures large pools. */
import { spawnSync } from "node:child_process";
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test } from "vitest";
import { openFaultyLink } from "../../bench/content/faulty-link.mjs";
import { digestOf, distribute, Member, until, writeRandom } from "../../bench/content/swarm.mjs";
import { freePort, loopback } from "../../tests/loopback.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-swarm-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const running: Member[] = [];
afterEach(() => Promise.all(running.splice(0).map((member) => member.kill())));

function start(name: string, options: Partial<Member["options"]> = {}): Member {
  const member = new Member({ name, bind: `${loopback}:0`, seeds: [], folder: join(folder, name), ...options });
  running.push(member);
  return member;
}

async function published(megabytes: number, options: Partial<Member["options"]> = {}) {
  const source = join(folder, "image");
  await writeRandom(source, megabytes);
  const publisher = start("publisher", { publish: source, ...options });
  await until(() => publisher.isComplete);
  return { publisher, source, seeds: [publisher.address] };
}

test("all members get the file, also one that is killed on the way", async () => {
  const source = join(folder, "image");
  await writeRandom(source, 8);
  const where = { folder: join(folder, "swarm"), host: loopback };
  const { paths } = await distribute({ ...where, source, members: 3, kills: 1, uploadRate: 4_000_000 });
  const wanted = await digestOf(source);
  for (const path of paths) expect(await digestOf(path)).toBe(wanted);
});

test("damaged data is refused, and fetched from another member", async () => {
  const { source, seeds } = await published(6);
  // The member behind the link has the whole file. Others reach it only over the link.
  const [hidden, shown] = [await freePort(), await freePort()];
  const link = await openFaultyLink({ host: loopback, from: shown, to: hidden });
  try {
    const behind = start("behind", {
      bind: `${loopback}:${hidden}`,
      advertise: `${loopback}:${shown}`,
      seeds,
      fetch: "image",
    });
    await until(() => behind.isComplete);
    const member = start("member", { seeds, fetch: "image" });
    await until(() => member.isComplete);
    expect(await digestOf(member.path)).toBe(await digestOf(source));
    expect(link.damaged).toBeGreaterThan(0);
    expect(member.lines.join("\n")).toContain("rejected corrupt data for image from behind");
  } finally {
    link.close();
  }
});

const disk = join(folder, "small-disk");
mkdirSync(disk);
const hasDisk = spawnSync("mount", ["-t", "tmpfs", "-o", "size=12m", "tmpfs", disk]).status === 0;
afterAll(() => void (hasDisk && spawnSync("umount", ["-l", disk])));

test.skipIf(!hasDisk)("a full disk is reported, and harms no other member", async () => {
  const { source, seeds } = await published(8, { uploadRate: 3_000_000 });
  const blockUntil = join(folder, "disk-is-full");
  const member = start("full", { seeds, blockUntil, folder: join(disk, "files"), fetch: "image" });
  await until(() => member.bytes > 0);
  const filler = join(disk, "filler");
  expect(() => {
    for (;;) appendFileSync(filler, Buffer.alloc(100_000));
  }).toThrow("ENOSPC");
  writeFileSync(blockUntil, "");
  const other = start("other", { seeds, fetch: "image" });
  await until(() => member.failure !== undefined);
  expect(member.failure).toMatchObject({ code: "FILE_STORAGE", message: expect.stringContaining("disk is full") });
  expect(member.lines.filter((line) => line.includes("disk is full"))).toHaveLength(1);
  await until(() => other.isComplete);
  rmSync(filler);
  member.fetch();
  await until(() => member.isComplete);
  expect(await digestOf(member.path)).toBe(await digestOf(source));
  expect(statSync(member.path).size).toBe(8_000_000);
});
