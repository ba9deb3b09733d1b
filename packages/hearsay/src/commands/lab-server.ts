/** Serves the lab's page on loopback. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { problemOf } from "@hearsay/agent/http/base/problem";
import { Pages } from "@hearsay/agent/http/pages";

export class LabServer implements Disposable {
  readonly url: string;
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  }

  /** @param port 0 for a free one. Rejects with the error of `listen`. */
  static async open(port: number): Promise<LabServer> {
    const pages = new Pages("lab.html");
    const server = createServer((request, response) => {
      const fail = (status: number) => response.writeHead(status).end();
      pages.answer(request, response).then(
        (isAnswered) => isAnswered || fail(404),
        (error) => fail(problemOf(error)?.status ?? 500),
      );
    });
    server.listen(port, "127.0.0.1");
    await once(server, "listening");
    return new LabServer(server);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
