/** The connection of a node with other zones. */

import { unlessAborted } from "@hearsay/node/api/errors";
import { requireScope } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import type { ApiPart, Calls, Feature, Host } from "@hearsay/node/port/feature";
import { levelsExtension } from "../protocol/extension.ts";
import type { LevelsApi } from "./levels-api.ts";
import { levelsTables } from "./levels-tables.ts";
import { NodeLevels } from "./node-levels.ts";
import type { LevelsNodeSettings } from "./upper-pool.ts";
import { ZoneFile } from "./zone-file.ts";

export const levelsFeature: Feature<NodeLevels | undefined, Calls<NodeLevels>, ZoneFile | undefined> = {
  ...levelsTables,
  name: "levels",
  load: (settings: LevelsNodeSettings, platform, logger) => ZoneFile.open(settings, platform, logger),
  extensions: ({ place }, { isEncrypted }) => (place ? [levelsExtension(isEncrypted)] : []),
  open: (host: Host<LevelsNodeSettings>, zoneFile) => host.settings.place && new NodeLevels(host, zoneFile),
  api: ({ settings, node }, port): ApiPart<LevelsApi> => ({
    members: {
      async zones(options) {
        return unlessAborted(callOptions("zones", options).signal, "zones", async () => {
          node.requireOpen();
          requireScope("all", settings.place);
          return port.overview();
        });
      },
    },
  }),
};
