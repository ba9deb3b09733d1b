/** The whole restart sweep for the stories of owners. */
import { ownerStories } from "./owner-stories.ts";
import { testWholeSweep } from "./whole-sweep.ts";

testWholeSweep(ownerStories);
