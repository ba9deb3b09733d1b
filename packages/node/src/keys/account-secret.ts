/**
 * The account's secret: random bytes in a private file, from which the keys and tokens are derived that the user has not set.
 * The processes of one account on one machine therefore trust each other and no other process, as with Erlang's cookie.
 */

import { createHmac, randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  type Stats,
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

const SECRET_BYTES = 32;
/** The secret in hexadecimal digits, and a line feed. */
const FILE_BYTES = 2 * SECRET_BYTES + 1;
const CONTENT = /^[0-9a-f]{64}\n$/;

/** What is wrong with the file, and how to repair it. */
class Unusable extends Error {}

/**
 * The account's secret for one purpose: 32 bytes in hexadecimal digits, which reveal nothing about the other secrets.
 * The first call creates the file `~/.hearsay/secret`.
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

function secretPath(): string {
  const problem = "this account has no home directory for its secret file; set HOME to a private, writable directory";
  let home: string;
  try {
    home = homedir();
  } catch (cause) {
    throw new Unusable(problem, { cause });
  }
  if (!isAbsolute(home)) throw new Unusable(problem);
  return join(home, ".hearsay", "secret");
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
    if (CONTENT.test(text)) return Buffer.from(text.trim(), "hex");
    throw new Unusable(`the account's secret file ${path} is damaged; delete it to get a new one`);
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
  if (mode & 0o077)
    throw new Unusable(`other accounts have access to the secret file ${path}; restrict it with chmod 600`);
}
