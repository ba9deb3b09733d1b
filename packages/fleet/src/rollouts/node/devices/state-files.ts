/** Keeps the state of a device's roll-outs on its disk, because the device may restart while it installs a version. */

import { join } from "node:path";
import type { Disk } from "@hearsay/node/disk/disk";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { readSavedJson } from "../../../files/node/saved-json.ts";
import type { DeviceState } from "../../protocol/device-part.ts";
import { fieldsOf, isCount } from "../../protocol/json-fields.ts";
import { readReport } from "../../protocol/member.ts";

export type StateFiles = ReturnType<typeof stateFiles>;

/** @param folder undefined: nothing is kept */
export function stateFiles(folder: string | undefined, disk: Disk) {
  const pathOf = (name: string) => join(folder!, `rollout-${name}.state`);
  return {
    /** Undefined if there is no valid state. */
    async load(name: string) {
      return folder === undefined ? undefined : readState(await readSavedJson(pathOf(name), disk));
    },
    async save(name: string, state: DeviceState) {
      if (folder !== undefined) await replaceFile(pathOf(name), [JSON.stringify(state)], { disk });
    },
  };
}

function readState(value: unknown): DeviceState | undefined {
  const { report, failures, waits, isTorn, fetching } = fieldsOf<DeviceState>(value);
  const read = readReport(report);
  if (!read || !isCount(failures) || !isCount(waits)) return undefined;
  const { version, ms } = Object(fetching) as { version?: unknown; ms?: unknown };
  const spent = typeof version === "string" && isCount(ms) ? { fetching: { version, ms } } : {};
  return { report: read, failures, waits, ...spent, ...(isTorn === true ? { isTorn } : {}) };
}
