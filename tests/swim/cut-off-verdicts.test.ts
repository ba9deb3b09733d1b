/** The baseline of the Lifeguard experiment is plain SWIM, in which a node that hears no peer gossips its verdicts. */
import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { Solo } from "../solo.ts";

test.each([
  { config: {}, gossipsDeaths: false },
  { config: { buddy: false }, gossipsDeaths: false },
  { config: { suspicionMaxTimeoutMult: 1 }, gossipsDeaths: false },
  { config: { plainVerdicts: true }, gossipsDeaths: true },
])("with $config, a cut-off node gossips deaths: $gossipsDeaths", ({ config, gossipsDeaths }) => {
  const solo = new Solo({ ...config, streamPings: false });
  for (let n = 2; n < 10; n++) solo.meet(n);
  solo.advance(90_000);
  expect(solo.swim.aliveCount).toBeLessThan(7);
  expect(solo.sentOf(MessageType.dead).length > 0).toBe(gossipsDeaths);
});
