/** The distribution of files in a node. */

import { identityFeature } from "@hearsay/features/identity/node/feature";
import type { WithIdentity } from "@hearsay/features/identity/node/identity-options";
import { stateFeature } from "@hearsay/features/state/node/feature";
import { throwIfAborted, unlessAborted } from "@hearsay/node/api/errors";
import { traced } from "@hearsay/node/log/diagnostics";
import { requireScope } from "@hearsay/node/options/call-checks";
import { callOptions } from "@hearsay/node/options/call-options";
import type { ApiHost, Calls, Feature, Host } from "@hearsay/node/port/feature";
import { levelsFeature } from "../../levels/node/feature.ts";
import { type FileStreamEvent, filesExtension } from "../protocol/extension.ts";
import type { FileApi, FileNodeOptions } from "./file-api.ts";
import { FileCalls } from "./file-calls.ts";
import { checkFetch, checkPublish, checkRemove } from "./file-checks.ts";
import { fileSettings, optionNames, type WithFiles } from "./file-options.ts";

export const filesFeature: Feature<FileCalls, Calls<FileCalls>> = {
  name: "files",
  options: ["files"],
  nestedOptions: { files: optionNames },
  settings: ({ files }: FileNodeOptions): WithFiles => ({ files: fileSettings(files) }),
  extensions: ({ isExtended }) => (isExtended ? [filesExtension()] : []),
  open(host: Host<WithFiles & WithIdentity>) {
    const { settings } = host;
    const levels = host.service(levelsFeature);
    const calls = new FileCalls({
      ...host,
      settings: settings.files,
      state: host.service(stateFeature),
      wide: host.service(stateFeature, "all"),
      signer: host.saved(identityFeature)?.signer,
      isIdentityKept: settings.signedClaims?.file !== undefined,
      bridges: () => levels?.bridges,
      onProgress: (file) => host.emit("file-progress", file),
    });
    levels?.bridgeUsers.push({
      types: ["file-request", "file-reply"],
      onOpened: () => calls.reviewBridge(),
      handOver: () => calls.handOver?.(),
      onEvent: (event: FileStreamEvent, pool) => calls.onEvent(event, pool),
    });
    return calls;
  },
  api: (host, port) => ({ members: fileApi(host, port) }),
};

function fileApi({ settings }: ApiHost, port: Calls<FileCalls>): FileApi {
  return {
    async publishFile(path, options) {
      const { path: from, name, version, scope, signal } = checkPublish(path, options);
      requireScope(scope, settings.place);
      throwIfAborted(signal, "publishing");
      return traced(settings.name, "publishFile", () => port.publishFile(from, name, version, scope === "all", signal));
    },
    async fetchFile(name, options) {
      const { version, pin, signal } = checkFetch(name, options);
      throwIfAborted(signal, "fetching");
      return traced(settings.name, "fetchFile", () => port.fetchFile(name, version, pin, signal));
    },
    async files(options) {
      return unlessAborted(callOptions("files", options).signal, "listing files", () => port.listFiles());
    },
    async removeFile(name, options) {
      const { version, everywhere, signal } = checkRemove(name, options);
      await unlessAborted(signal, "removing the file", () => port.removeFile(name, version, everywhere));
    },
  };
}
