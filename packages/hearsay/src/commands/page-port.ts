/** The flag `-port` of the commands that serve a page. */

import { CommandError, UsageError } from "@hearsay/agent/cli/spec";

export function portOf(text: string | undefined, byDefault: number): number {
  if (text === undefined) return byDefault;
  const port = /^\d{1,5}$/.test(text) ? Number(text) : Number.NaN;
  if (port <= 65_535) return port;
  throw new UsageError(`-port must be an integer from 0 to 65535, received "${text}"`);
}

/** Throws the command's error for an error of `listen`. */
export function listenFailure(page: string, port: number) {
  return ({ code, message }: NodeJS.ErrnoException): never => {
    if (code !== "EADDRINUSE") throw new CommandError(`Failed to serve the ${page} on port ${port}: ${message}`);
    throw new CommandError(`Port ${port} is in use; choose another with -port, or pass -port=0 to pick a free port`);
  };
}
