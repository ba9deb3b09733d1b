import { expect, test } from "vitest";
import { mergeConfig, settingEntries, table } from "../../test/composed.ts";
import { isSecret } from "../config/settings.ts";
import { secretsOf, shownLine } from "./without-secrets.ts";

test("the settings whose values are secret", () => {
  const secret = settingEntries.filter(([, setting]) => isSecret(setting)).map(([, { key }]) => key);
  expect(secret).toEqual(["encrypt_key", "rpc_auth", "http_token", "http_metrics_token"]);
});

test.each([
  ["Event 'member-join' script output: SECRET", "Event 'member-join' script output: [removed]"],
  ["Error invoking script 'curl SECRET': exit status 22: SECRET", "Error invoking script '[removed]': exit status 22"],
  ["Script 'a 'b' SECRET' slow, execution exceeding 1s", "Script '[removed]' slow, execution exceeding"],
  ["Script 'SECRET' is too slow: 5 events are queued", "Script '[removed]' is too slow: 5 events"],
  [
    'configuration not reloaded: a.json:3:5: "event_handlers" must be an array of strings, received "SECRET"',
    'configuration not reloaded: [removed]a.json:3:5: "event_handlers"',
  ],
  ["configuration not reloaded: -event-handler: SECRET", "configuration not reloaded: [removed]"],
  ["-rollout app: exit status 1: SECRET; trying again in 30 s", "-rollout app: [removed]"],
  [
    "roll-out of app: applying 2 has failed: exit status 1: SECRET",
    "roll-out of app: applying 2 has failed: [removed]",
  ],
  ["joined: 1 nodes", "joined: 1 nodes"],
])("%s", (text, shown) => {
  const head = "2026/11/22 10:00:00 [INFO] agent: ";
  expect(shownLine(head + text, table)).toBe(head + shown);
});

test("texts of fewer than 8 characters are no secrets: they can be part of an ordinary word", () => {
  expect(secretsOf(mergeConfig([{ rpcAuth: "12345678", httpToken: "1234567" }]))).toEqual(["12345678"]);
});
