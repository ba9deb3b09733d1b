/** Runs command lines in this process with an RPC server for a node of a test pool, and returns their output. */

import type { HearsayNode } from "hearsay";
import type { Io } from "../src/cli/spec.ts";
import type { RpcHost } from "../src/operations/host.ts";
import { RpcServer } from "../src/rpc/server.ts";
import { main } from "./composed.ts";
import { TestHost } from "./host.ts";
import { type AgentPool, inZone, type MemberOptions } from "./pool.ts";

export interface Outcome {
  readonly code: number;
  /** Text, or Latin-1 for bytes that the command wrote. */
  readonly out: string;
  readonly err: string;
}

/** `n1` is the agent's own. */
export const MEMBERS = [
  { name: "n1", tags: { role: "web" } },
  { name: "n2", tags: { role: "db" } },
] as const satisfies MemberOptions[];

/** The same members with all scopes. */
export const IN_ZONE = MEMBERS.map(({ name, tags }) => inZone(name, tags));

export class CliStand implements AsyncDisposable {
  readonly pool: AgentPool;
  readonly node: HearsayNode;
  readonly host: TestHost;
  readonly #server: RpcServer;
  /** Output of the running command so far. */
  printed = "";

  private constructor(host: TestHost, server: RpcServer) {
    this.host = host;
    this.pool = host.pool;
    this.node = host.node;
    this.#server = server;
  }

  /** @param wrap changes the agent as the RPC server sees it */
  static async open(
    members: readonly MemberOptions[] = MEMBERS,
    wrap = (host: TestHost): RpcHost => host,
  ): Promise<CliStand> {
    const host = await TestHost.start(...members);
    return new CliStand(host, await RpcServer.listen(wrap(host), { host: "127.0.0.1", port: 0, token: "sesame" }));
  }

  /** @param io changes to the streams, which are a pipe by default: `columns` for a terminal */
  async run(argv: readonly string[], io: Partial<Io> = {}): Promise<Outcome> {
    this.printed = "";
    let err = "";
    const code = await main(argv, {
      out: (text) => {
        this.printed += text;
      },
      err: (text) => {
        err += text;
      },
      outBytes: (bytes) => {
        this.printed += Buffer.from(bytes).toString("latin1");
      },
      // Environment variables, as for Serf's command.
      env: { SERF_RPC_ADDR: `127.0.0.1:${this.#server.port}`, SERF_RPC_AUTH: "sesame", HEARSAY_RPC_ADDR: "" },
      ...io,
    });
    return { code, out: this.printed, err };
  }

  /** Output of a command that must succeed. */
  async ok(...argv: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(argv);
    if (code !== 0 || err !== "") throw new Error(`${argv.join(" ")} ended with ${code}: ${err}`);
    return out;
  }

  /** Error line and exit code of a command that must fail. */
  async fails(...argv: readonly string[]): Promise<string> {
    const { code, err } = await this.run(argv);
    return `${code} ${err}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.close();
  }
}
