/** The stop of the Next.js example, under a server that handles signals as `next start` does. `nextjs.full.heavy.test.ts` has the real one. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { root } from "../../scripts/bootstrap.mjs";
import { mayEnd } from "../children.ts";
import { Projects, postAcrossSignal, serve } from "../package/projects.ts";

const projects = new Projects();
const program = `
  import { createServer } from "node:http";
  import { text } from "node:stream/consumers";
  import { getNode, start } from "./hearsay.mjs";
  const server = createServer(async (request, response) => {
    await text(request);
    const node = await getNode();
    await node.shared.set("slow", true);
    response.end(request.method === "POST" ? node.local().status : JSON.stringify(node.members()));
  });
  if (!process.env.NEXT_MANUAL_SIG_HANDLE) process.on("SIGTERM", () => server.close(() => process.exit(143)));
  await start();
  server.listen(0, "127.0.0.1", () => console.log("http://127.0.0.1:" + server.address().port));`;

test.for(["SIGTERM", "SIGHUP"] as const)(
  "%s: an open request uses the node, the peer sees a leave, and the exit code is the framework's",
  async (signal) => {
    const folder = await projects.with();
    cpSync(join(root, "examples/nextjs/lib/hearsay.js"), join(folder, "hearsay.mjs"));
    writeFileSync(join(folder, "server.mjs"), program);
    const peer = await serve(folder, ["server.mjs"], { NEXT_MANUAL_SIG_HANDLE: "true" });
    const leaving = await serve(folder, ["server.mjs"]);
    mayEnd(leaving.process);
    expect(await postAcrossSignal(leaving, "/", signal)).toBe("alive");
    await expect.poll(() => leaving.process.exitCode).toBe(143);
    await expect.poll(() => peer.statuses("/")).toEqual(["alive", "left"]);

    peer.process.kill("SIGTERM");
    await expect.poll(() => peer.process.exitCode).toBe(0);
  },
);
