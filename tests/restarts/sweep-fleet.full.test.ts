/** The whole restart sweep for the stories of the fleet. */
import { fleetStories } from "./fleet-stories.ts";
import { testWholeSweep } from "./whole-sweep.ts";

testWholeSweep(fleetStories);
