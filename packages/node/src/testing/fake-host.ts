/** The node as a service sees it, with protocol machines that the test supplies. */

import type { NodeOptions } from "hearsay/api";
import type { Scope } from "../api/serf-api.ts";
import type { Host, NodeScope } from "../port/feature.ts";
import { settingsOf } from "./all-features.ts";
import { FakeTime } from "./fake-time.ts";
import { recordingLogger } from "./recording-logger.ts";

/** @param machine stands for the machine of every class */
export function fakeHost(machine: object | undefined, kind: Scope = "zone", options: NodeOptions = {}) {
  const time = new FakeTime();
  const { logger, lines } = recordingLogger();
  const commands = {
    closed: false,
    requireOpen() {
      if (commands.closed) throw new Error("closed");
    },
    run: <T>(command: (now: number) => T) => command(time.now()),
  };
  const scope: NodeScope = {
    kind,
    name: "me",
    logger,
    find: () => machine as never,
    run: (_, command) => command(machine as never, time.now()),
  };
  const settings = settingsOf({ name: "me", ...options });
  const troubles = { report() {} };
  const host = { settings, troubles, commands, scope, logger, machine, platform: { scheduler: { time } } };
  return { host: host as unknown as Host<typeof settings>, commands, time, lines };
}
