/** The connection of a node with other zones. Its code is loaded only with the option `levels`. */

import { unlessAborted } from "@hearsay/node/api/errors";
import type { ApiPart, Calls, Feature, Host } from "@hearsay/node/feature";
import { requireScope } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import { levelsExtension } from "../protocol/extension.ts";
import type { LevelsApi } from "./levels-api.ts";
import { levelsTables } from "./levels-tables.ts";
import type { NodeLevels } from "./node-levels.ts";
import type { LevelsNodeSettings } from "./upper-pool.ts";

export const levelsFeature: Feature<NodeLevels | undefined, Calls<NodeLevels>, typeof NodeLevels | undefined> = {
  ...levelsTables,
  name: "levels",
  preload: () => [import("./node-levels.ts")],
  load: async ({ place }) => place && (await import("./node-levels.ts")).NodeLevels,
  extensions: ({ place }, { isEncrypted }) => (place ? [levelsExtension(isEncrypted)] : []),
  open: (host: Host<LevelsNodeSettings>, Levels) => Levels && new Levels(host),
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
