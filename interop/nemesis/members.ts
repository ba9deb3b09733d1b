/** The runner's side of the members: starts, commands and ends their processes, each in its own network namespace. */
import { type ChildProcess, spawn } from "node:child_process";
import type { Host } from "../network.ts";
import type { Recorder } from "./events.ts";
import type { Command, MemberJob } from "./member.ts";

/** A leave that takes longer ends with a kill: ms. */
const LEAVE_MS = 20_000;

export class Member {
  readonly name: string;
  readonly #host: Host;
  readonly #program: string;
  readonly #jobOf: (process: string) => MemberJob;
  readonly #record: Recorder;
  /** The commands that the process has not answered, by their tags. */
  readonly #waiting = new Map<number, (isDone: boolean) => void>();
  #child: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  #isUp = false;
  #starts = 0;
  #tags = 0;

  constructor(name: string, host: Host, program: string, jobOf: (process: string) => MemberJob, record: Recorder) {
    this.name = name;
    this.#host = host;
    this.#program = program;
    this.#jobOf = jobOf;
    this.#record = record;
  }

  get #process(): string {
    return `${this.name}.${this.#starts}`;
  }

  start(): void {
    this.#starts++;
    const of = this.#process;
    const line = [...this.#host.enter, process.execPath, "--expose-gc", this.#program, JSON.stringify(this.#jobOf(of))];
    this.#record({ type: "start", of });
    // Node.js would parse these certificates at each start, which takes longer than starting a node.
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined };
    const child = spawn(line[0]!, line.slice(1), { env, stdio: ["ignore", "inherit", "inherit", "ipc"] });
    this.#child = child;
    child.on("message", (message: { isUp: true } | { tag: number; isDone: boolean }) => {
      if ("isUp" in message) this.#isUp = true;
      else this.#waiting.get(message.tag)?.(message.isDone);
    });
    this.#exited = new Promise((resolve) =>
      child.once("close", (code, signal) => {
        this.#record({ type: "exit", of, status: String(code ?? signal) });
        this.#isUp = false;
        for (const answer of this.#waiting.values()) answer(false);
        resolve();
      }),
    );
  }

  /** Resolves to false if the command fails or takes too long, or if the process has not started yet or ends. */
  ask(command: Command, limitMs = 60_000): Promise<boolean> {
    if (!this.#isUp) return Promise.resolve(false);
    const tag = ++this.#tags;
    return new Promise((resolve) => {
      const answer = (isDone: boolean) => {
        clearTimeout(timer);
        this.#waiting.delete(tag);
        resolve(isDone);
      };
      const timer = setTimeout(answer, limitMs, false);
      this.#waiting.set(tag, answer);
      this.#child!.send({ tag, command }, (error) => error && answer(false));
    });
  }

  async stop(by: "kill" | "leave"): Promise<void> {
    this.#record({ type: "stop", of: this.#process });
    if (by === "leave") await this.ask({ do: "leave" }, LEAVE_MS);
    this.signal("SIGKILL");
    await this.#exited;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }
}
