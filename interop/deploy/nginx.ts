/** The real nginx with the configuration of `deploy/app`, on port 8080 of one loopback address. Its processes end with the test. */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { mendedMs, waitFor } from "../harness.ts";

export class Nginx {
  readonly #folder: string;
  readonly #address: string;
  readonly #master: ChildProcess;
  #log = "";

  constructor(program: string, folder: string, address: string) {
    this.#folder = folder;
    this.#address = address;
    this.#configure();
    // `launch` would end the master with SIGKILL, which leaves its workers behind.
    this.#master = spawn(program, ["-p", folder, "-e", "stderr", "-c", "main.conf"]);
    this.#master.stderr!.on("data", (text) => (this.#log += text));
    const ended = new Promise((resolve) => this.#master.once("close", resolve));
    onTestFinished(async () => {
      this.#master.kill("SIGTERM");
      await ended;
    });
  }

  /** The log without notices, and without the refused connections of a server that has not opened its port yet. */
  get errors(): string {
    return this.#log.replace(/^.*(\[notice\]|Connection refused).*\n/gm, "");
  }

  /** Reloads with only the server of `downPort` marked `down`. Resolves when the former worker accepts no more connections. */
  async reload(downPort?: number): Promise<void> {
    const logged = this.#log.length;
    this.#configure(downPort);
    this.#master.kill("SIGHUP");
    const hasReloaded = () => this.#log.includes("gracefully shutting down", logged);
    await waitFor(hasReloaded, mendedMs, () => this.#log);
  }

  #configure(downPort?: number): void {
    const shipped = readFileSync(join(this.#folder, "nginx.conf"), "utf8")
      .replace(/server 127\.0\.0\.1:(\d+)/g, (server, port) => (Number(port) === downPort ? `${server} down` : server))
      .replaceAll("127.0.0.1", this.#address)
      .replace("listen 8080", `listen ${this.#address}:8080`);
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`);
    // No keep-alive: a reload closes idle connections of clients, which would race with their next request.
    const config = `daemon off; pid pid; error_log stderr notice; events {}
      http { access_log off; keepalive_timeout 0; ${paths.join(" ")}
        ${shipped}
      }`;
    writeFileSync(join(this.#folder, "main.conf"), config);
  }
}
