import { Scheduler } from "@hearsay/node/time/scheduler";
import { afterEach, expect, test, vi } from "vitest";
import { until } from "../../../../node/src/testing/fake-machine.ts";
import { FakeTime } from "../../../../node/src/testing/fake-time.ts";
import type { DeviceRequestEvent } from "../protocol/extension.ts";
import { DeviceCalls } from "./device-calls.ts";
import { DeviceGateway } from "./gateway.ts";

afterEach(() => vi.restoreAllMocks());

test("the requests of devices reach one gateway until the node is closed, which closes the gateway, too", async () => {
  const gateways = new Set<unknown>();
  const answered: number[] = [];
  let closed = 0;
  vi.spyOn(DeviceGateway.prototype, "onRequest").mockImplementation(function (this: DeviceGateway, { id }) {
    gateways.add(this);
    answered.push(id);
  });
  vi.spyOn(DeviceGateway.prototype, "close").mockImplementation(() => void closed++);
  const platform = { scheduler: new Scheduler(new FakeTime()), newRng: () => ({ uint32: () => 1 }) };
  const calls = new DeviceCalls({ machine: { name: "a" }, platform, state: {}, keys: {}, logger: undefined } as never);
  const request = (id: number) => calls.onEvent({ type: "device-request", id } as DeviceRequestEvent);
  request(1);
  request(2);
  await until(() => answered.length === 2);
  request(3);
  calls.stop();
  request(4);
  await until(() => closed > 0);
  expect([answered, gateways.size, closed]).toEqual([[1, 2], 1, 1]);
  const idle = new DeviceCalls({} as never);
  idle.stop();
});
