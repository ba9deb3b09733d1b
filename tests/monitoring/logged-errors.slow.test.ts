/** The errors of the program's own code, as a logger receives them. */
import { inspect } from "node:util";
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

async function loggedErrorOf(thrown: Error): Promise<unknown> {
  const errors: unknown[] = [];
  const logger = { warn: (fields: { err?: unknown }) => void errors.push(fields.err) };
  await using pool = await createTestPool({ nodes: [{ logger: logger as never }] });
  schedule(pool.nodes[0]!, "report", { everyMs: 1000 }, () => Promise.reject(thrown));
  await pool.advance("10s");
  return errors.find(Boolean);
}

test.each(["request", "response", "$response", "config", "options"])("the field %s is not logged", async (field) => {
  const cause = Object.assign(new Error("refused"), {
    status: 401,
    [field]: { headers: { authorization: "Bearer secret" } },
  });
  const logged = await loggedErrorOf(new Error("no report", { cause }));
  expect(logged).toBeInstanceOf(Error);
  expect(logged).toMatchObject({ message: "no report", cause: { stack: cause.stack, status: 401 } });
  expect(inspect(logged, { depth: null, showHidden: true })).not.toContain("secret");
});

test("an error without a request reaches the logger unchanged", async () => {
  const thrown = Object.assign(new RangeError("bad row"), {
    issues: [{ path: "price" }],
    options: { strict: true },
    response: { message: ["no price"] },
  });
  expect(await loggedErrorOf(thrown)).toBe(thrown);
});
