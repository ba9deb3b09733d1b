/**
 * The unit, the image and the manifest keep the folder of files, which has the publisher's key, on storage that survives a restart.
 * Keys stay out of commits and images.
 */
import { execSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dirname } from "node:path/posix";
import { expect, onTestFinished, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { needsLinux } from "../needs.ts";

const read = (name: string) => readFileSync(new URL(`../../deploy/${name}`, import.meta.url), "utf8");
/** The folder that contains the folder of files. */
const placeIn = (text: string) => dirname(/^(?:ExecStart|ENTRYPOINT).*-files-dir=([\w/]+)/m.exec(text)![1]!);

test("the unit: in its state directory", () => {
  const unit = read("hearsay.service");
  expect(placeIn(unit)).toBe(`/var/lib/${/^StateDirectory=(.*)$/m.exec(unit)![1]}`);
});

test("the image: in its volume, for which each pod of the manifest has a claim", () => {
  const image = read("Dockerfile");
  expect(placeIn(image)).toBe(/^VOLUME (.*)$/m.exec(image)![1]);
  const { spec } = parseAllDocuments(read("kubernetes.yaml"))
    .map((one) => one.toJS())
    .find(({ kind }) => kind === "StatefulSet");
  const { name } = spec.volumeClaimTemplates[0].metadata;
  expect(spec.template.spec.containers[0].volumeMounts).toContainEqual({ name, mountPath: placeIn(image) });
});

test("git ignores each file into which the page on containers writes a key", () => {
  const written = [...read("../docs/agent/docker-and-kubernetes.md").matchAll(/^echo .*encrypt_key.* > (\S+)$/gm)].map(
    ([, path]) => path!,
  );
  expect(written).toHaveLength(2);
  const ignored = read("../.gitignore").split("\n");
  for (const path of written) expect(ignored).toContain(`${path.split("/")[0]}/`);
});

test("the build of an image receives only the files that the Dockerfiles copy, and no tarball before 0.10.0", () => {
  const copied = [...(read("Dockerfile") + read("app/Dockerfile")).matchAll(/^COPY (\S+)/gm)].map(
    ([, path]) => `!${path}`,
  );
  expect(read("../.dockerignore").match(/^[^#\n].*/gm)).toEqual(["*", ...new Set(copied), "hearsay-0.?.0.tgz"]);
});

test("each Dockerfile installs the highest version among several tarballs", needsLinux("GNU ls"), () => {
  const cwd = mkdtempSync(join(tmpdir(), "hearsay-tarballs-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const version of ["0.9.0", "0.10.0", "0.2.0"]) writeFileSync(join(cwd, `hearsay-${version}.tgz`), "");
  for (const file of ["Dockerfile", "app/Dockerfile"]) {
    const words = /^RUN npm install ([^&\\]*)/m.exec(read(file))![1]!.replaceAll("/tmp/", "");
    expect(execSync(`echo ${words}`, { cwd, encoding: "utf8" }).match(/\S+tgz/g)).toEqual(["hearsay-0.10.0.tgz"]);
  }
});
