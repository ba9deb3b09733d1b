/**
 * Twenty rolling restarts of three agents without state files. `npm test -- --project long rolling-restart`.
 * Each agent has the shared key and the count when `/readyz` first answers 200.
 */
import { it } from "vitest";
import { rollingRestart } from "../versions/rolling-restart.ts";

it("twenty rolling restarts that wait for /readyz lose no shared key and no count", () => rollingRestart(20));
