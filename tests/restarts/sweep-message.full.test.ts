/** The whole restart sweep for the stories of messages. */
import { messageStories } from "./message-stories.ts";
import { testWholeSweep } from "./whole-sweep.ts";

testWholeSweep(messageStories);
