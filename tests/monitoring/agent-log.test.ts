import type { MeshEvent } from "@hearsay/mesh/model/types";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { Logger } from "hearsay";
import { expect, test } from "vitest";
import { nodeOptions } from "../../packages/agent/src/config/node-options.ts";
import { DEFAULT_CONFIG } from "../../packages/agent/test/composed.ts";
import { ConditionLog } from "../../packages/node/src/log/condition-log.ts";
import { logEvent } from "../../packages/node/src/log/event-log.ts";
import { features } from "../../packages/node/src/testing/all-features.ts";

test("the agent's log has the node's warnings about events, except those that the agent words itself", () => {
  const lines: string[] = [];
  const log = (_fields: object, message: string) => void lines.push(message);
  const logger: Logger = { trace: log, debug: log, info: log, warn: log, error: log };
  const filtered = nodeOptions(DEFAULT_CONFIG, { keys: [], tags: {}, bind: "127.0.0.1:0" }, logger).logger as Logger;
  const logged = (event: ExtendedEvent) => {
    lines.length = 0;
    logEvent(filtered, event as MeshEvent);
    for (const feature of features)
      feature.log?.(event, { logger: filtered, conditions: new ConditionLog(filtered), drop() {} });
    return lines.length;
  };
  expect(logged({ type: "claim-unproven", name: "a", reason: "no-key" })).toBe(1);
  expect(logged({ type: "key-revoked", key: "k", names: ["a"], isOwn: false })).toBe(1);
  expect(logged({ type: "key-revoked", key: "k", names: ["b"], isOwn: true })).toBe(1);
  expect(logged({ type: "not-handed-off", hadPeer: true })).toBe(1);
  expect(logged({ type: "events-unsent" })).toBe(1);
  expect(logged({ type: "acceptance", cause: "revoked" })).toBe(1);
  expect(logged({ type: "acceptance", cause: undefined })).toBe(1);
  expect(logged({ type: "isolated" })).toBe(0);
  expect(logged({ type: "name-vote", responses: 3, matching: 1, keep: false })).toBe(0);
  expect(logged({ type: "member-stopping", name: "a" })).toBe(0);
});
