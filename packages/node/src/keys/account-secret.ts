/**
 * The account's secret: random bytes in a private file, from which the keys and tokens are derived that the user has not set.
 * The processes of one account on one machine therefore trust each other and no other process, as with Erlang's cookie.
 */

import { createHmac, randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fstatSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { NodeError } from "../api/errors.ts";
import { fileProblem } from "../disk/file-problem.ts";

/** For each use of the secret, the settings that make the file needless. */
const alternatives = {
  gossip: "set a key (npx hearsay keygen) or insecure",
  rpc: "set an RPC token (rpc_auth) or insecure",
  http: "set an HTTP token (http_token)",
};

export type SecretPurpose = keyof typeof alternatives;

/** The output length of SHA-256, which RFC 2104 section 3 recommends for a key of HMAC. */
const SECRET_BYTES = 32;
/** The secret in hexadecimal digits, and a line feed. */
const FILE_BYTES = 2 * SECRET_BYTES + 1;
const CONTENT = /^[0-9a-f]{64}\n$/;

/** What is wrong with the file, and how to repair it. */
class Unusable extends Error {}

/**
 * The account's secret for one purpose: 32 bytes in hexadecimal digits, which reveal nothing about the other secrets.
 * The first call creates the account's secret file.
 * @throws NodeError BAD_KEY
 */
export function accountSecret(purpose: SecretPurpose): string {
  try {
    const path = secretPath();
    if (!existsSync(path)) create(path);
    return createHmac("sha256", read(path)).update(purpose).digest("hex");
  } catch (error) {
    if (!(error instanceof Unusable)) throw error;
    throw new NodeError("BAD_KEY", `${error.message}, or ${alternatives[purpose]}`, { cause: error.cause });
  }
}

/** Whether the account has a secret file. A client creates none: an agent that accepts the account's token has done that. */
export function hasAccountSecret(): boolean {
  try {
    return existsSync(secretPath());
  } catch (error) {
    if (error instanceof Unusable) return false;
    throw error;
  }
}

/**
 * Accounts can share a home directory, as under `sudo -E`. The first one gets the usual folder, and each further one a folder with
 * its user id. An account keeps that folder when the usual one becomes free, because its running processes have the secret.
 */
function secretPath(): string {
  const home = homeDirectory();
  const usual = join(home, ".hearsay", "secret");
  const uid = process.geteuid?.();
  if (uid === undefined) return usual;
  const further = join(home, `.hearsay-${uid}`, "secret");
  return ownerOf(further) === "this account" || ownerOf(usual) === "another account" ? further : usual;
}

function ownerOf(path: string): "this account" | "another account" | "no account" {
  try {
    return statSync(path).uid === process.geteuid?.() ? "this account" : "another account";
  } catch (error) {
    // The folder of another account is closed.
    return (error as NodeJS.ErrnoException).code === "EACCES" ? "another account" : "no account";
  }
}

function homeDirectory(): string {
  const problem = "this account has no home directory for its secret file; set HOME to a private, writable directory";
  let home: string;
  try {
    home = homedir();
  } catch (cause) {
    throw new Unusable(problem, { cause });
  }
  if (!isAbsolute(home)) throw new Unusable(problem);
  return home;
}

/** A link never replaces a file. Of processes that start together one wins, and none reads a partly written file. */
function create(path: string): void {
  const draft = `${path}.${randomBytes(8).toString("hex")}.tmp`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    try {
      writeFileSync(draft, `${randomBytes(SECRET_BYTES).toString("hex")}\n`, { flag: "wx", mode: 0o600, flush: true });
      linkSync(draft, path);
    } finally {
      rmSync(draft, { force: true });
    }
  } catch (cause) {
    // Another process has won.
    if (existsSync(path)) return;
    const problem = `cannot create the account's secret file ${path}: ${fileProblem(cause)}`;
    throw new Unusable(`${problem}; set HOME to a private, writable directory`, { cause });
  }
}

function read(path: string): Buffer {
  let file: number | undefined;
  try {
    // Without the second flag, opening a named pipe would block the process.
    file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    const stats = fstatSync(file);
    checkPrivate(path, stats);
    const text = stats.isFile() && stats.size === FILE_BYTES ? readFileSync(file, "latin1") : "";
    if (!CONTENT.test(text))
      throw new Unusable(`the account's secret file ${path} is damaged; delete it to get a new one`);
    if (process.geteuid && stats.mode & 0o070) closeToGroup(path, file, stats);
    return Buffer.from(text.trim(), "hex");
  } catch (cause) {
    if (cause instanceof Unusable) throw cause;
    const problem = `cannot read the account's secret file ${path}: ${fileProblem(cause)}`;
    throw new Unusable(`${problem}; delete it to get a new one`, { cause });
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Windows has neither user ids nor modes. There the file inherits the access rights of the user's profile. */
function checkPrivate(path: string, { uid, mode }: Stats): void {
  if (!process.geteuid) return;
  if (uid !== process.geteuid())
    throw new Unusable(`the secret file ${path} belongs to another account; set HOME to this account's directory`);
  if (mode & 0o007)
    throw new Unusable(`other accounts have access to the secret file ${path}; restrict it with chmod 600`);
}

/** With `fsGroup`, Kubernetes opens all files of a volume to the pod's group whenever a pod starts. */
function closeToGroup(path: string, file: number, { mode }: Stats): void {
  try {
    fchmodSync(file, mode & 0o700);
  } catch (cause) {
    const problem = `cannot remove the group's access to the secret file ${path}: ${fileProblem(cause)}`;
    throw new Unusable(`${problem}; restrict it with chmod 600`, { cause });
  }
}
