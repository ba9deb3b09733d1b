/** The features that the rolling upgrade uses and checks. */
import type { Feature } from "../feature.ts";
import { cache } from "./cache.ts";
import { channelOfAllZones, resumedChannel } from "./channels.ts";
import { counters } from "./counters.ts";
import { jobs } from "./jobs.ts";
import { ownKeys, sharedKeys } from "./keys.ts";
import { members } from "./members.ts";
import { rateLimits } from "./rate-limits.ts";
import { requests } from "./requests.ts";
import { rings } from "./rings.ts";
import { rollouts } from "./rollouts.ts";
import { socketIo } from "./socket-io.ts";
import { stateFiles } from "./state-files.ts";
import { zones } from "./zones.ts";

export const features: readonly Feature[] = [
  members,
  zones,
  ownKeys,
  sharedKeys("zone"),
  sharedKeys("all"),
  counters("zone"),
  counters("all"),
  stateFiles,
  resumedChannel,
  channelOfAllZones,
  requests,
  rings,
  cache("plain"),
  cache("majority"),
  rateLimits,
  jobs,
  socketIo,
  rollouts,
];
