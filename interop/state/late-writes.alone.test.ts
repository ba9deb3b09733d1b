/** An exit sends a write or warns of it, whatever the order of its listeners and the timing of `dgram`. The scripts use `dist`. */
import { expect, test } from "vitest";
import { checkLateListeners, expectWrites, runScript } from "./ending-script.ts";

test.each([false, true])("the writes of late listeners of exit are logged and sent (isolate: %s)", (isolate) =>
  checkLateListeners({ options: { isolate } }),
);

test("a late listener that ends the process loses no earlier write", async () => {
  const script = await runScript('process.on("exit", () => process.exit(5)); await write(); process.exit();');
  expect(script).toMatchObject({ code: 5, errors: "" });
  await expectWrites(script.server);
});

test("late writes for which the time is too short cause one warning", async () => {
  const { errors } = await runScript(`
    process.on("exit", () => {
      for (let i = 0; i < 1000; i++) node.shared.set("key/" + i, "x".repeat(1000));
    });
    process.exit();`);
  expect(errors.match(/HEARSAY_NOT_HANDED_OVER/g)).toHaveLength(1);
});

/** Has `dgram` send in the next tick if the condition holds for `host`. */
const withDelay = (condition: string) => `
  const [{ Socket }, { isIP }] = [await import("node:dgram"), await import("node:net")];
  const { send } = Socket.prototype;
  Socket.prototype.send = function (...args) {
    const host = args.at(-2);
    if (${condition}) process.nextTick(() => send.apply(this, args));
    else send.apply(this, args);
  };
  await write();
  process.exit();`;

test("writes leave if dgram delays packets to IP addresses, as Node.js after 26 does", async () => {
  const script = await runScript(withDelay("isIP(host)"));
  expect(script).toMatchObject({ code: 0, errors: "" });
  await expectWrites(script.server);
});

test("a warning counts the writes if dgram delays all packets", async () => {
  const { errors } = await runScript(withDelay("true"));
  expect(errors).toMatch(/HEARSAY_NOT_HANDED_OVER.*could not send 2 of its latest writes/);
});
