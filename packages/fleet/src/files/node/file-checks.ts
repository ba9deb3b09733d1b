/** Checks the arguments of the methods for files. */

import { basename, resolve } from "node:path";
import { optionError } from "@hearsay/node/api/errors";
import { checkZoneOrAll } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import { checkPath } from "@hearsay/node/options/option-checks";
import { isText, maxFileNameBytes, maxVersionBytes } from "../protocol/manifest.ts";
import type { FetchOptions, PublishOptions, RemoveOptions } from "./file-api.ts";

/** `path` becomes absolute: a worker may have another working directory. */
export function checkPublish(path: unknown, options: PublishOptions | undefined) {
  const { name, version, scope, signal } = callOptions("publishFile", options, ["name", "version", "scope", "signal"]);
  const checked = checkPath("path", path);
  if (checked === undefined) throw optionError("path", path, "must be a file path");
  return {
    path: resolve(checked),
    name: checkText("name", name ?? basename(checked), maxFileNameBytes),
    version: checkVersion(version),
    scope: checkZoneOrAll(scope),
    signal,
  };
}

export function checkFetch(name: unknown, options: FetchOptions | undefined) {
  const { version, pin = false, signal } = callOptions("fetchFile", options, ["version", "pin", "signal"]);
  checkText("name", name, maxFileNameBytes);
  if (typeof pin !== "boolean") throw optionError("pin", pin, "must be a boolean");
  return { version: checkVersion(version), pin, signal };
}

export function checkRemove(name: unknown, options: RemoveOptions | undefined) {
  const given = callOptions("removeFile", options, ["version", "everywhere", "signal"]);
  const { version, everywhere = false, signal } = given;
  checkText("name", name, maxFileNameBytes);
  if (typeof everywhere !== "boolean") throw optionError("everywhere", everywhere, "must be a boolean");
  return { version: checkVersion(version), everywhere, signal };
}

const checkVersion = (version: unknown) =>
  version === undefined ? undefined : checkText("version", version, maxVersionBytes);

function checkText(option: string, text: unknown, maxBytes: number): string {
  if (typeof text === "string" && isText(text, maxBytes)) return text;
  throw optionError(option, text, `must be a string of 1 to ${maxBytes} bytes without control characters`);
}
