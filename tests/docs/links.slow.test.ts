/** Links in the pages of the repository, and in the tarball, lead to a file and to a heading in it. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../..", import.meta.url));
const skipped = /^(node_modules|dist|vectors|coverage|\..*)$/;
const isInRepository = (path: string) => existsSync(join(root, path));

test("links in the repository", () => {
  const pages = filesIn("", /\.md$/);
  expect(pages).toContain("docs/agent/configuration.md");
  expect(pages.flatMap((page) => brokenLinks(page, isInRepository))).toEqual([]);
});

test("links in the tarball, including those in the comments of its declarations", () => {
  const json = execFileSync("npm", ["pack", "--dry-run", "--json", "--ignore-scripts"], {
    cwd: root,
    encoding: "utf8",
  });
  const files: string[] = JSON.parse(json)[0].files.map(({ path }: { path: string }) => path);
  const pages = files.filter((path) => /\.(md|d\.cts)$/.test(path));
  expect(pages).toEqual(expect.arrayContaining(["docs/agent/configuration.md", "dist/index.d.cts"]));
  const isPacked = (path: string) => {
    const folder = join(path, "/");
    return files.some((file) => file === path || file.startsWith(folder));
  };
  const broken = pages.flatMap((page) => brokenLinks(page, isPacked));
  expect(broken, "add the target to `files` in package.json, or name it without a link").toEqual([]);
}, 60_000);

test("pages that messages, alerts, help texts and comments name", () => {
  const files = ["packages", "deploy", "examples", "scripts", "bench"].flatMap((folder) =>
    filesIn(folder, /\.([cm]?[jt]s|md|txt|yaml|service)$/),
  );
  const named = files.flatMap((file) =>
    (textOf(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []).map((link) => ({ file, link })),
  );
  expect(named.map(({ file }) => file)).toContain("deploy/alerts.yaml");
  expect(named.filter(({ link }) => isBroken("README.md", link, isInRepository))).toEqual([]);
});

function filesIn(folder: string, names: RegExp): string[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return skipped.test(entry.name) ? [] : filesIn(path, names);
    return names.test(entry.name) ? [path] : [];
  });
}

function brokenLinks(page: string, exists: (path: string) => boolean): string[] {
  const links = [...textOf(page).matchAll(/\]\(([^)\s]+)\)| (?:src|srcset|href)="([^"]+)"/g)];
  return links
    .map(([, markdown, html]) => (markdown ?? html)!)
    .filter((link) => !/^\w+:/.test(link))
    .filter((link) => isBroken(page, link, exists))
    .map((link) => `${page}: ${link}`);
}

function isBroken(page: string, link: string, exists: (path: string) => boolean): boolean {
  const [path = "", anchor] = link.split("#");
  const target = path === "" ? page : join(dirname(page), path);
  if (!exists(target)) return true;
  return anchor !== undefined && target.endsWith(".md") && !anchorsOf(target).includes(anchor);
}

/** A page without its code blocks, which may have lines that look like headings or links. */
function textOf(page: string): string {
  return readFileSync(join(root, page), "utf8").replaceAll(/^```.*?^```/gms, "");
}

const anchors = new Map<string, string[]>();

/** Anchor of a heading as on GitHub: lower case, hyphens for spaces, no punctuation. */
function anchorsOf(page: string): string[] {
  const found =
    anchors.get(page) ??
    [...textOf(page).matchAll(/^#+ (.*)$/gm)].map(([, heading]) =>
      heading!
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}_\- ]/gu, "")
        .replaceAll(" ", "-"),
    );
  anchors.set(page, found);
  return found;
}
