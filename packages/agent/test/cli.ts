/** Runs command lines in this process with an RPC server whose agent is a fake, and returns their output. */

import type { Io } from "../src/cli/spec.ts";
import type { RpcHost } from "../src/operations/host.ts";
import { RpcServer } from "../src/rpc/server.ts";
import { main } from "./composed.ts";
import { FakeHost } from "./fake-host.ts";
import { FakeNode, fakeMember } from "./fake-node.ts";

export interface Outcome {
  readonly code: number;
  /** Text, or Latin-1 for bytes that the command wrote. */
  readonly out: string;
  readonly err: string;
}

/** Members `n1`, the agent's own, and `n2` are alive, `n3` has failed. Queries take a hundredth of their time. */
export class CliStand implements AsyncDisposable {
  readonly node: FakeNode;
  readonly host: FakeHost;
  readonly #server: RpcServer;
  /** Output of the running command so far. */
  printed = "";

  private constructor(host: FakeHost, server: RpcServer) {
    this.host = host;
    this.node = host.node;
    this.#server = server;
  }

  /** @param wrap changes the agent as the RPC server sees it */
  static async open(wrap = (host: FakeHost): RpcHost => host): Promise<CliStand> {
    const node = new FakeNode(fakeMember("n1", { address: "10.0.0.1", tags: { role: "web" } }), [
      fakeMember("n2", { address: "10.0.0.2", tags: { role: "db" } }),
      fakeMember("n3", { address: "10.0.0.3", status: "failed" }),
    ]);
    node.timeScale = 0.01;
    const host = new FakeHost(node);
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
