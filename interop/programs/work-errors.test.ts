/** The errors of `work` that `run` ignores as aborts, and how it prints the others. The programs use `dist`. */
import { expect, test } from "vitest";
import { start } from "./run-program.ts";

/** Errors in the shapes of common clients. Each expression can use `signal`. */
const source = `
  const failure = (message, fields) => Object.assign(new Error(message), fields);
  const request = { headers: { Authorization: "Bearer " + "secret" } };
  const axios = (signal) => failure("canceled", { name: "CanceledError", code: "ERR_CANCELED", config: { ...request, signal } });
  const server = createServer();`;

const aborts = {
  fetch: "signal.reason",
  axios: "axios(signal)",
  "node-redis": "new (class AbortError extends Error {})()",
  OpenAI: "new (class APIUserAbortError extends Error {})()",
  ofetch: 'failure("no response", { name: "FetchError", cause: signal.reason })',
  "the program's wrapper": 'new Error("no feed", { cause: new Error("no page", { cause: axios(signal) }) })',
  "Promise.any": "new AggregateError([axios(signal), signal.reason])",
};

const throwing = (error: string) => `(signal) => once(signal, "abort").then(() => Promise.reject(${error}))`;

async function stop(work: readonly string[], more = "") {
  const app = await start({
    source,
    options: `servers: [], work: [${work}], ${more}`,
    after: 'console.log("running");',
  });
  await expect.poll(app.output).toContain("running");
  app.child.kill();
  return { code: await app.exitCode, output: app.output() };
}

test("a stop during requests is an ordinary stop, also if work has not awaited them", async () => {
  const awaited = Object.values(aborts).map(throwing);
  const unawaited = `(signal) => void (${throwing(aborts.axios)})(signal)`;
  expect(await stop([...awaited, unawaited])).toEqual({ code: 0, output: "running\ncleanup: left\n" });
});

test("other errors are printed with their stacks, causes and primitive fields, but without requests", async () => {
  const errors = [
    'failure("refused", { status: 401, response: { request }, cause: failure("expired", { code: "EXPIRED", request }) })',
    'new AggregateError([signal.reason, failure("own bug", { request })])',
    'Object.assign(axios(AbortSignal.abort(new DOMException("", "TimeoutError"))), { step: "last save" })',
    '((error) => Object.assign(error, { cause: error }))(new TypeError("circle"))',
    '{ reason: "no error", request }',
    'new Error("own time limit", { cause: AbortSignal.abort().reason })',
    'Object.assign(axios(AbortSignal.abort()), { step: "own signal" })',
    'failure("disposal", { error: failure("no rollback", { request }), suppressed: failure("duplicate key") })',
    "new Response(null, { status: 503 })",
  ];
  const cleanup = 'cleanup: () => Promise.reject(failure("not closed", { cause: failure("busy", { request }) }))';
  const { code, output } = await stop(errors.map(throwing), cleanup);
  expect(code).toBe(1);
  expect(output).toMatch(/Error: refused\n +at .*status: 401.*Error: expired\n +at .*EXPIRED/s);
  expect(output).toMatch(/own bug.*last save.*\nTypeError: circle.*no error.*cleanup failed.*not closed.*Error: busy/s);
  expect(output).toMatch(/own time limit.*own signal.*no rollback.*duplicate key.*status: 503/s);
  expect(output).not.toContain("secret");
});
