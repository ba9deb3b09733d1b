import { MessageBody, SubscribeMessage, WebSocketGateway, WebSocketServer } from "@nestjs/websockets";
import type { Server } from "socket.io";

/** Sends each client's message to all clients. */
@WebSocketGateway()
export class ChatGateway {
  @WebSocketServer() private readonly server!: Server;

  @SubscribeMessage("say")
  say(@MessageBody() text: string): void {
    this.server.emit("said", text);
  }
}
