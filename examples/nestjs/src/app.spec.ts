import { Test } from "@nestjs/testing";
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { AppController } from "./app.controller";
import { AppModule } from "./app.module";
import { HEARSAY } from "./hearsay.module";

jest.setTimeout(120_000);

function applicationOn(node: HearsayNode) {
  return Test.createTestingModule({ imports: [AppModule] })
    .overrideProvider(HEARSAY)
    .useValue(node)
    .compile();
}

test("lists a crashed process as failed", async () => {
  const pool = await createTestPool(3);
  const app = await applicationOn(pool.nodes[0]);

  pool.crash(1);
  await pool.advance("10s");
  expect(app.get(AppController).members()).toContainEqual({ name: "node-1", status: "failed" });
});

test("leaves the pool when the application closes", async () => {
  const pool = await createTestPool(2);
  const first = await applicationOn(pool.nodes[0]);
  const second = await applicationOn(pool.nodes[1]);

  await pool.until(second.close()); // a leave needs virtual time
  expect(first.get(AppController).members()).toContainEqual({ name: "node-1", status: "left" });
});
