/** `zones/aggregates.full.test.ts` with more members and the default epochs. */
import { it } from "vitest";
import { deployAndCrash } from "../zones/aggregate-story.ts";

it("no zone silently drops out of an aggregate in a deploy and a crash", () => deployAndCrash(4, 1000));
