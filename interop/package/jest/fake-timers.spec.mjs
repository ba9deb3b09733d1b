// The timers are fake before the package loads, as with Jest's setting `fakeTimers.enableGlobally`.
import { expect, jest, test } from "@jest/globals";

jest.useFakeTimers();

test("an isolated node answers calls while the fake time stands still", async () => {
  const { createNode } = await import("hearsay");
  const node = await createNode({ name: "isolated", isolate: true, bind: "127.0.0.1:0" });
  await Promise.all([node.state.set("a", 1), node.state.set("b", 2)]);
  expect(node.state.count()).toBe(2);
  await node.close();
});
