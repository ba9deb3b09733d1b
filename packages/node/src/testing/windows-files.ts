/**
 * A file system with the stricter rules of Windows: an open file can neither be renamed nor replaced, a handle opened for
 * appending cannot truncate the file, and a folder cannot be opened.
 */
import { type Disk, exact, realDisk } from "../disk/disk.ts";

function notPermitted(call: string): Error {
  return Object.assign(new Error(`EPERM: operation not permitted, ${call}`), { code: "EPERM" });
}

export function windowsDisk(): Disk {
  const open = new Map<string, number>();
  const count = (path: string, more: number) => open.set(path, (open.get(path) ?? 0) + more);
  return {
    ...realDisk,
    async open(path, flags, mode) {
      const handle = await realDisk.open(path, flags, mode);
      if (!(await handle.stat(exact)).isFile()) {
        await handle.close();
        throw notPermitted("open");
      }
      count(path, 1);
      const close = handle.close.bind(handle);
      handle.close = async () => {
        count(path, -1);
        await close();
      };
      if (String(flags).startsWith("a")) handle.truncate = () => Promise.reject(notPermitted("ftruncate"));
      return handle;
    },
    async rename(from, to) {
      if (open.get(from) || open.get(to)) throw notPermitted("rename");
      await realDisk.rename(from, to);
    },
  };
}
