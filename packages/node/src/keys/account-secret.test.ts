import { execFileSync } from "node:child_process";
import {
  chmodSync,
  chownSync,
  fchmodSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import { needsFileModes, needsRoot, needsUnix } from "../../../../tests/needs.ts";
import { asAccount, temporaryHome } from "../testing/temporary-home.ts";
import { accountSecret, hasAccountSecret } from "./account-secret.ts";

vi.mock("node:fs", { spy: true });

/** The path of a new account's file, which exists. */
function createdFile(): string {
  const home = temporaryHome();
  accountSecret("gossip");
  return join(home, ".hearsay", "secret");
}

test("each purpose and each account has its own lasting secret, which is not the file's content", () => {
  const file = createdFile();
  const secrets = [accountSecret("gossip"), accountSecret("rpc"), accountSecret("http")];
  expect(accountSecret("gossip")).toBe(secrets[0]);
  temporaryHome();
  expect(new Set([...secrets, accountSecret("gossip"), readFileSync(file, "utf8").trim()]).size).toBe(5);
});

test("the file and its folder are private, and no draft remains", needsFileModes, () => {
  const file = createdFile();
  const folder = join(file, "..");
  expect([file, folder].map((path) => statSync(path).mode & 0o777)).toEqual([0o600, 0o700]);
  expect(readdirSync(folder)).toEqual(["secret"]);
});

test.each(["", "password\n", `${"z".repeat(64)}\n`])("the content %j is refused, and kept", (content) => {
  const file = createdFile();
  writeFileSync(file, content);
  expect(() => accountSecret("gossip")).toThrow(
    `the account's secret file ${file} is damaged; delete it to get a new one, or set a key (npx hearsay keygen) or insecure`,
  );
  expect(readFileSync(file, "utf8")).toBe(content);
  rmSync(file);
  expect(accountSecret("gossip")).toMatch(/^[0-9a-f]{64}$/);
});

test.for([0o644, 0o604, 0o602])("a file with the mode %d is refused", needsFileModes, (mode) => {
  chmodSync(createdFile(), mode);
  expect(() => accountSecret("rpc")).toThrow(/^other accounts have access to .*chmod 600, or set an RPC token/);
});

test.for([0o660, 0o640, 0o440])("the group loses its access to a file with the mode %d", needsFileModes, (mode) => {
  const file = createdFile();
  const secret = accountSecret("rpc");
  chmodSync(file, mode);
  expect([accountSecret("rpc"), statSync(file).mode & 0o777]).toEqual([secret, mode & 0o700]);
});

test("a file that stays open to the group is refused", needsFileModes, () => {
  chmodSync(createdFile(), 0o660);
  vi.mocked(fchmodSync).mockImplementationOnce(() => {
    throw Object.assign(new Error("read-only"), { code: "EROFS" });
  });
  expect(() => accountSecret("rpc")).toThrow(
    /^cannot remove the group's access .*read-only; .*chmod 600, or set an RPC/,
  );
});

test.for([
  [0, 54321],
  [54321, 0],
  [54321, 54322],
] as const)("the accounts %d and then %d share a home, and each keeps its own secret", needsRoot, ([first, second]) => {
  const home = temporaryHome();
  chmodSync(home, 0o777);
  const secretOf = (uid: number) => asAccount(uid, () => accountSecret("gossip"));
  const firstSecret = secretOf(first);
  expect(asAccount(second, hasAccountSecret)).toBe(false);
  const secondSecret = secretOf(second);
  expect(secondSecret).not.toBe(firstSecret);
  expect([secretOf(first), secretOf(second)]).toEqual([firstSecret, secondSecret]);
  expect(readdirSync(home).sort()).toEqual([".hearsay", `.hearsay-${second}`]);
  rmSync(join(home, ".hearsay"), { recursive: true });
  expect(secretOf(second)).toBe(secondSecret);
});

test("an account uses its file in a folder of root, such as a volume", needsRoot, () => {
  const file = createdFile();
  const secret = accountSecret("rpc");
  for (const folder of ["..", "../.."]) chmodSync(join(file, folder), 0o755);
  chownSync(file, 54321, 54321);
  expect(asAccount(54321, () => accountSecret("rpc"))).toBe(secret);
});

test("a file that another account has put into the account's folder is refused", needsRoot, () => {
  const file = createdFile();
  chownSync(file, 54321, 54321);
  accountSecret("gossip");
  chownSync(join(file, "../../.hearsay-0/secret"), 54321, 54321);
  expect(() => accountSecret("gossip")).toThrow("belongs to another account; set HOME");
});

test.for([
  ["a folder", (path: string) => mkdirSync(path, 0o700), "is damaged"],
  ["a named pipe", (path: string) => execFileSync("mkfifo", ["-m", "600", path]), "is damaged"],
  ["a link to itself", (path: string) => symlinkSync(path, path), "cannot create the account's secret file"],
] as const)("%s in place of the file is refused", needsUnix("pipes and links"), ([, make, problem]) => {
  const file = createdFile();
  rmSync(file);
  make(file);
  expect(() => accountSecret("gossip")).toThrow(problem);
});

test("a file that the account may not read is refused", needsFileModes, () => {
  const file = createdFile();
  // No mode stops root.
  const denied = Object.assign(new Error("denied"), { code: "EACCES" });
  vi.mocked(openSync).mockImplementationOnce(() => {
    throw denied;
  });
  expect(() => accountSecret("gossip")).toThrow(
    `cannot read the account's secret file ${file}: permission denied (EACCES); delete it`,
  );
});

test.for(["", ".hearsay"])("if a file blocks the folder HOME/%s, one line names the remedies", (name) => {
  const home = join(temporaryHome(), "home");
  vi.stubEnv("HOME", home).stubEnv("USERPROFILE", home);
  if (name) mkdirSync(home);
  writeFileSync(join(home, name), "");
  expect(() => accountSecret("gossip")).toThrow(
    /^cannot create the account's secret file .*; set HOME to a private, writable directory, or set a key .* or insecure$/,
  );
});

test("a relative home is refused, because the secret would depend on the working directory", () => {
  temporaryHome();
  vi.stubEnv("HOME", "home").stubEnv("USERPROFILE", "home");
  expect(() => accountSecret("http")).toThrow("this account has no home directory");
});
