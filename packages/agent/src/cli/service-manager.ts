/**
 * Reports the state of the agent to systemd, for units with `Type=notify` (sd_notify(3)). Node.js cannot send datagrams to Unix
 * sockets. The program `systemd-notify` sends them, also to abstract sockets, and waits until systemd has read them.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { SerialQueue } from "@hearsay/node/time/serial-queue";
import type { Io } from "./spec.ts";

export class ServiceManager {
  readonly #socket: string | undefined;
  readonly #sends = new SerialQueue();

  /** Event handlers do not inherit the address of the socket: a program in a handler would report its own state. */
  constructor({ env, ownsProcess }: Pick<Io, "env" | "ownsProcess">) {
    this.#socket = env.NOTIFY_SOCKET || undefined;
    if (ownsProcess) delete process.env.NOTIFY_SOCKET;
  }

  /** Whether a service manager has started this agent and waits for messages. */
  get isPresent(): boolean {
    return this.#socket !== undefined;
  }

  /**
   * Sends variables such as `READY=1`, after the variables of earlier calls. Does nothing without a service manager. A running call does
   * not keep the process alive. Rejects with a one-line message.
   */
  notify(...variables: readonly string[]): Promise<void> {
    const socket = this.#socket;
    if (socket === undefined) return Promise.resolve();
    return this.#sends.run(() => send(socket, variables));
  }
}

async function send(socket: string, variables: readonly string[]): Promise<void> {
  const env = { ...process.env, NOTIFY_SOCKET: socket };
  const child = spawn("systemd-notify", variables, { env, stdio: "ignore" });
  child.unref();
  const [code, signal] = await once(child, "exit");
  if (code !== 0) throw new Error(`systemd-notify exited with ${signal ?? `code ${code}`}`);
}
