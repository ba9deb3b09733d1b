import { type AddressInfo, createServer, type Socket } from "node:net";
import { afterEach, expect, test, vi } from "vitest";
import { RpcClient } from "./client/client.ts";
import { encodeResponse } from "./messages/messages.ts";

afterEach(() => vi.useRealTimers());

test("a client waits 10 s for an agent that does not answer", async () => {
  const sockets: Socket[] = [];
  // It answers the first handshake, and nothing else.
  const server = createServer((socket) => {
    socket.on("error", () => {}).once("data", () => socket.write(encodeResponse(0n, "")));
    if (sockets.push(socket) > 1) socket.removeAllListeners("data");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const options = { host: "127.0.0.1", port: (server.address() as AddressInfo).port };
  try {
    const client = await RpcClient.connect(options);
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    const errors: string[] = [];
    const note = ({ message }: Error) => void errors.push(message);
    client.members().catch(note);
    await vi.advanceTimersByTimeAsync(9999);
    expect(errors).toEqual([]);
    await vi.advanceTimersByTimeAsync(1);
    expect(errors).toEqual(["no response to members within 10 s"]);
    await client.close();
  } finally {
    server.close();
    for (const socket of sockets) socket.destroy();
  }
});
