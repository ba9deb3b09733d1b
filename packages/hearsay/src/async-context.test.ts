/** Callbacks that the network triggers run in no `AsyncLocalStorage` context, and callers keep theirs. */
import { AsyncLocalStorage } from "node:async_hooks";
import { createNode } from "hearsay";
import { expect, onTestFinished, test } from "vitest";

test("no handler, listener or logger sees the context of a call", async () => {
  const user = new AsyncLocalStorage<string>();
  const seen = new Map<string, Set<string | undefined>>();
  const note = (what: string) => () => void seen.set(what, (seen.get(what) ?? new Set()).add(user.getStore()));
  const log = note("log");
  const logger = { trace: log, debug: log, info: log, warn: log, error: log };
  const start = (name: string, seeds: string[]) =>
    user.run(`starter of ${name}`, async () => {
      const node = await createNode({ name, seeds, logger, bind: "127.0.0.1:0" });
      onTestFinished(() => node.close());
      for (const event of ["member-update", "member-leave", "user-event"] as const) node.on(event, note(event));
      node.handle("work", (value) => {
        note("handler")();
        user.enterWith(`handler of ${value}`);
      });
      return node;
    });
  const a = await start("a", []);
  const b = await start("b", [`127.0.0.1:${a.port}`]);
  await user.run("alice", async () => {
    await Promise.all([a.request("b", "work", 1), a.request("b", "work", 2), a.request("a", "work", 3)]);
    await Promise.all([a.userEvent("deploy"), a.setTags({ role: "web" })]);
    expect(user.getStore()).toBe("alice");
  });
  await b.request("a", "work", 4);
  await user.run("bob", () => b.leave());
  await expect
    .poll(() => [...seen.keys()].sort())
    .toEqual(["handler", "log", "member-leave", "member-update", "user-event"]);
  for (const [what, stores] of seen) expect([...stores], what).toEqual([undefined]);
});
