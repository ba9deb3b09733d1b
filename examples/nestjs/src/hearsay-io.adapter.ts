import type { INestApplication } from "@nestjs/common";
import { IoAdapter } from "@nestjs/platform-socket.io";
import type { HearsayNode } from "hearsay";
import { createAdapter } from "hearsay/socket.io";
import type { Server, ServerOptions } from "socket.io";
import { HEARSAY } from "./hearsay.module";

/** Makes the broadcasts of all gateways reach the clients of all processes. */
export class HearsayIoAdapter extends IoAdapter {
  private readonly node: HearsayNode;

  constructor(app: INestApplication) {
    super(app);
    this.node = app.get(HEARSAY);
  }

  override createIOServer(port: number, options?: ServerOptions): Server {
    const server: Server = super.createIOServer(port, options);
    return server.adapter(createAdapter(this.node));
  }

  /** Open requests may still broadcast, so they finish before Socket.IO closes its adapter. */
  override async close(server: Server): Promise<void> {
    if (server.httpServer && !this.forceCloseConnections) {
      server.engine.close();
      await new Promise((resolve) => server.httpServer.close(resolve));
    }
    await super.close(server);
  }
}
