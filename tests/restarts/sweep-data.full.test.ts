/** The whole restart sweep for the stories of replicated data. */
import { dataStories } from "./data-stories.ts";
import { testWholeSweep } from "./whole-sweep.ts";

testWholeSweep(dataStories);
