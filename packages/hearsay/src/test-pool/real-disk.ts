/** The real disk in a test pool, which must know whether a file operation is pending. */

import { type Disk, realDisk } from "@hearsay/node/disk/disk";

/** Whether a file operation of this process is pending. Always false in runtimes that do not list their resources. */
export const isDiskBusy = () =>
  (process.getActiveResourcesInfo?.() ?? []).some((name) => /^(FSReq|CloseReq)/.test(name));

/** A disk whose operations `isDiskBusy` sees. Node.js 26 lists a read through a handle among its resources, but not a read by path. */
export const watchedDisk: Disk = {
  ...realDisk,
  async readFile(path) {
    const file = await realDisk.open(path, "r");
    return file.readFile().finally(() => file.close());
  },
};
