/** What files add to the tables of a node. */

import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import type { FileNodeOptions } from "./file-api.ts";
import { type FileSettings, fileSettings, optionNames } from "./file-options.ts";

export interface WithFiles {
  readonly files: FileSettings;
}

export const fileTables: FeatureTables = {
  options: ["files"],
  nestedOptions: { files: optionNames },
  settings: ({ files }: FileNodeOptions): WithFiles => ({ files: fileSettings(files) }),
};
