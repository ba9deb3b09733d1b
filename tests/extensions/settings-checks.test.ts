import { checkedConfig, stateDefaults } from "@hearsay/features/state/protocol/config/config";
import { flowDefaults, flowSettings } from "@hearsay/features/state/protocol/config/flow-config";
import { aggregateDefaults, aggregateSettings } from "@hearsay/fleet/aggregates/protocol/aggregate-config";
import { expect, test } from "vitest";

const checked: [string, object, (settings: object) => unknown][] = [
  ["state", stateDefaults, checkedConfig],
  ["flow control", flowDefaults, flowSettings],
  ["aggregates", aggregateDefaults, aggregateSettings],
];
/** Values between two of 0 and infinity, or any value. */
const unchecked = new Set(["streamThresholdBytes", "mode", "flow"]);

test.each(
  checked.flatMap(([what, defaults, check]) =>
    Object.keys(defaults)
      .filter((name) => !unchecked.has(name))
      .map((name) => ({ what, name, check })),
  ),
)("the setting $name of $what is neither NaN, nor text, nor negative", ({ name, check }) => {
  for (const value of [Number.NaN, "x", ...(name === "least" || name === "greatest" ? [] : [-1])])
    expect(() => check({ [name]: value }), String(value)).toThrow(name);
});

test("each setting may have its least value, and no lower one", () => {
  const least = { syncIntervalMs: 1, maxPacketBytes: 512, heartbeatBudgetPerSecond: 0.001, maxStreamBytes: 66_560 };
  for (const [name, value] of Object.entries(least)) {
    expect(checkedConfig({ [name]: value })).toMatchObject({ [name]: value });
    expect(() => checkedConfig({ [name]: value * 0.999 })).toThrow(
      `${name} must be at least ${value}, received ${value * 0.999}`,
    );
  }
  expect(() => checkedConfig({ deadListedMs: 1000, deadKeptMs: 1999 })).toThrow(
    "deadKeptMs must be at least 2000, received 1999",
  );
});
