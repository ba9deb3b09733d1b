/** Runs the first program of the guide to start and shutdown with each of the guide's other calls of `run`, against the built package in `dist`. */
import { once } from "node:events";
import { expect, test } from "vitest";
import { freePort } from "../../tests/loopback.ts";
import { mayEnd } from "../harness.ts";
import { printedPrograms, shows, textAfter } from "./printed-programs.ts";

const { save, startIn } = printedPrograms("shutdown-guide");
const text = textAfter("docs/guides/start-and-shutdown.md", "app.mjs");
const [firstCall, withCleanup, , withProbes] = text.match(/^await run\(.*$/gm)!;

async function startWith(file: string, call: string) {
  const address = save(file, text.replace(firstCall, call));
  const port = await freePort("0.0.0.0");
  const terminal = startIn(file, `PORT=${port} node ${file} alice`);
  await shows(terminal, "alice is ready");
  return { terminal, address, port };
}

test("the database closes after the leave", async () => {
  const database = 'const database = { end: () => console.log("closed") };';
  const { terminal } = await startWith("cleanup.mjs", `${database} ${withCleanup}`);
  terminal.child.kill("SIGTERM");
  expect(await once(terminal.child, "close")).toEqual([0, null]);
  expect(terminal.output).toBe("alice is ready\nalice has left\nclosed\n");
});

test("the loop ends at the signal, in the middle of its wait", async () => {
  const [, loop] = /## Run a loop or a timer.*?```js\n(.*?)```/s.exec(text)!;
  const { terminal } = await startWith("loop.mjs", loop!);
  terminal.child.kill("SIGTERM");
  expect(await once(terminal.child, "close")).toEqual([0, null]);
  expect(terminal.output).toBe("alice is ready\nalice has left\n");
});

test("after the signal, /readyz answers 503 while the server keeps serving", async () => {
  const probePort = await freePort("0.0.0.0");
  // A busy machine must not use up the delay.
  const call = withProbes!.replace("0.0.0.0:9464", `127.0.0.1:${probePort}`);
  const { terminal, address, port } = await startWith(
    "probes.mjs",
    call.replace(/delayMs: \d+/, "delayMs: 200_000, timeoutMs: 400_000"),
  );
  const readiness = async () => (await fetch(`http://${address}:${probePort}/readyz`)).status;
  await expect.poll(readiness).toBe(200);
  terminal.child.kill("SIGTERM");
  await expect.poll(readiness).toBe(503);
  expect(await (await fetch(`http://${address}:${port}`)).text()).toBe("This is alice\n");
});

test("the guide's listener turns SIGHUP into a graceful stop", async () => {
  const [, listener] = /`(process\.on\("SIGHUP".*?)`/.exec(text)!;
  const { terminal } = await startWith("hang-up.mjs", `${listener}; ${firstCall}`);
  mayEnd(terminal.child).kill("SIGHUP");
  expect(await once(terminal.child, "close")).toEqual([0, null]);
  expect(terminal.output).toBe("alice is ready\nalice has left\n");
});
