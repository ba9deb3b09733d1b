/**
 * Runs programs in a root file system of their own, like a service or a container: with the system's programs and the published
 * `hearsay` command, but with their own users, host name, configuration and data. Needs root (see `canNetns` in harness.ts).
 *
 * The file system is a temporary folder. Each program has a private mount namespace in which the shared folders are mounted, so
 * nothing outside changes.
 */
import { chmodSync, chownSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Host } from "../network.ts";

const published = fileURLToPath(new URL("../../dist", import.meta.url));
/** User and group `hearsay` in the sandbox. */
const USER_ID = 4711;
/** That of systemd, and of Debian's images. */
const PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin";

/**
 * Mounts the shared folders and a small disk at /var/log, and changes to the new root. The commands are in /usr/local/bin, where npm
 * installs them too. Arguments: the root, its host name, Node.js, the published package, the command.
 */
const ENTER = `
set -e
cd "$1"
mount --rbind /usr usr
mount -o remount,bind,ro usr
mount --rbind /dev dev
mount -t proc proc proc
mount -t tmpfs -o size=64k,mode=1777 log var/log
echo "$2" > proc/sys/kernel/hostname
mount --bind "$3" opt/bin/node
mount --bind "$4" opt/hearsay/dist
mount --rbind opt/bin usr/local/bin
shift 4
exec chroot . "$@"`;

export interface RunOptions {
  /** The program is process 1 of a PID namespace. */
  readonly isInit?: boolean;
  readonly env?: Readonly<Record<string, string>>;
}

export class Sandbox implements Disposable {
  /** Path of the root file system, seen from outside. */
  readonly root = mkdtempSync(join(tmpdir(), "hearsay-sandbox-"));
  readonly #host: Host;
  readonly #hostname: string;

  /** @param host network in which the programs run */
  constructor(host: Host, hostname: string) {
    this.#host = host;
    this.#hostname = hostname;
    chmodSync(this.root, 0o755);
    for (const folder of ["usr", "dev", "proc", "opt/bin", "opt/hearsay/dist", "var/log"]) this.#folder(folder);
    for (const name of ["bin", "sbin", "lib", "lib64"]) symlinkSync(`usr/${name}`, join(this.root, name));
    for (const folder of ["tmp", "run", "var/lib/hearsay"]) chownSync(this.#folder(folder), USER_ID, USER_ID);
    this.write("opt/bin/node", "");
    this.write("opt/bin/hearsay", '#!/bin/sh\nexec node /opt/hearsay/dist/bin.js "$@"\n', 0o755);
    this.write("opt/hearsay/package.json", '{ "type": "module" }');
    // The home directory does not exist, and the user cannot create it.
    this.write("etc/passwd", `root:x:0:0::/root:/bin/sh\nhearsay:x:${USER_ID}:${USER_ID}::/home/hearsay:/bin/sh\n`);
    this.write("etc/group", `root:x:0:\nhearsay:x:${USER_ID}:\n`);
    this.write("etc/hosts", `127.0.0.1 localhost\n${host.address} ${hostname}\n`);
  }

  /** Writes a file. @param path without a leading slash */
  write(path: string, text: string, mode = 0o644): void {
    this.#folder(dirname(path));
    writeFileSync(join(this.root, path), text, { mode });
  }

  /**
   * The command line that runs `command` as the user `hearsay`, who cannot gain privileges. The program has the id of the process
   * that the caller starts, unless it is process 1.
   */
  line(command: readonly string[], { isInit, env = {} }: RunOptions = {}): readonly string[] {
    return [
      ...this.#host.enter,
      "unshare",
      "--mount",
      "--uts",
      ...(isInit ? ["--pid", "--fork", "--kill-child"] : []),
      "--",
      "sh",
      "-c",
      ENTER,
      "sh",
      this.root,
      this.#hostname,
      process.execPath,
      published,
      "env",
      "-i",
      ...Object.entries({ PATH, ...env }).map((pair) => pair.join("=")),
      ...asUser,
      ...command,
    ];
  }

  #folder(path: string): string {
    const folder = join(this.root, path);
    mkdirSync(folder, { recursive: true });
    return folder;
  }

  [Symbol.dispose](): void {
    rmSync(this.root, { recursive: true, force: true });
  }
}

const asUser = [
  "setpriv",
  `--reuid=${USER_ID}`,
  `--regid=${USER_ID}`,
  "--clear-groups",
  "--no-new-privs",
  "--pdeathsig=KILL",
  "--",
];

/** The command line that runs `command` in the namespaces of a process, like `docker exec`. */
export function execLine(pid: number, command: readonly string[], env: RunOptions["env"] = {}): readonly string[] {
  const variables = Object.entries({ PATH, ...env }).map((pair) => pair.join("="));
  const namespaces = ["--mount", "--uts", "--pid", "--net", "--root", "--wd"];
  return ["nsenter", `--target=${pid}`, ...namespaces, "--", "env", "-i", ...variables, ...asUser, ...command];
}
