/** Drivers of fake machines on loopback sockets. */

import type { Endpoint, StreamRequest } from "@hearsay/core";
import { Driver, type DriverOptions } from "../network/driver.ts";
import { openSockets } from "../network/sockets.ts";
import { type FakeEvent, FakeMachine } from "./fake-machine.ts";

const open: Driver<FakeEvent>[] = [];

/** To be called after each test. */
export async function closeRigs(): Promise<void> {
  await Promise.all(open.splice(0).map((driver) => driver.close()));
}

export interface Rig {
  machine: FakeMachine;
  driver: Driver<FakeEvent>;
  at: Endpoint;
  events: FakeEvent[];
}

export async function rig(options: Partial<DriverOptions<FakeEvent>> = {}, address = "127.0.0.1"): Promise<Rig> {
  const machine = new FakeMachine();
  const sockets = options.sockets ?? (await openSockets(address, 0));
  const events: FakeEvent[] = [];
  const driver = new Driver<FakeEvent>({
    machine,
    sockets,
    streamTimeoutMs: 2000,
    onEvent: (event) => void events.push(event),
    onFailure: (error) => {
      throw error;
    },
    ...options,
  });
  open.push(driver);
  driver.start();
  return { machine, driver, at: { address, port: sockets.port }, events };
}

export function dial(id: number, to: Endpoint, overrides: Partial<StreamRequest> = {}): StreamRequest {
  return { id, kind: "push-pull", to, timeoutMs: 2000, reply: true, ...overrides };
}
