/** An aggregate over several zones, through a deploy and a crash. `long/aggregates.ts` has more members and the default epochs. */
import { it } from "vitest";
import { deployAndCrash } from "./aggregate-story.ts";

it("no zone silently drops out of an aggregate in a deploy and a crash", () => deployAndCrash(2, 100));
