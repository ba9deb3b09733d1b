/** Files in an agent: their settings, and the care of their folders at the start. */
import type { AgentPart } from "@hearsay/agent/agent/feature";
import type { AgentConfig, Values } from "@hearsay/agent/config/config";
import { settingsFor } from "@hearsay/agent/config/settings";
import { removeLeftovers } from "@hearsay/node/disk/temporary-folder";
import type { FileNodeOptions } from "../node/file-api.ts";
import { folderWarning } from "./folder-warning.ts";

const { list, size, text } = settingsFor<FileNodeOptions>();
const settings = {
  filesDir: text("files_dir", undefined, {
    flag: ["files-dir", "FOLDER"],
    option: "files.folder",
    needs: ["state"],
    help: "Keep published and fetched files in this folder. Created if missing. Default: a temporary folder that ends with the agent.",
  }),
  filesMaxBytes: size("files_max_bytes", undefined, {
    option: "files.maxBytes",
    needs: ["state"],
    help: "Largest size of all files in the folder. Default 10 GiB.",
  }),
  filesUploadRate: size("files_upload_rate", undefined, {
    flag: ["files-upload-rate", "BYTES"],
    option: "files.uploadRate",
    needs: ["state"],
    help: "Send at most this number of bytes a second of files to other members. Default: no limit.",
  }),
  filesDownloadRate: size("files_download_rate", undefined, {
    flag: ["files-download-rate", "BYTES"],
    option: "files.downloadRate",
    needs: ["state"],
    help: "Fetch at most this number of bytes a second. Default: no limit.",
  }),
  filesPublishers: list("files_publishers", undefined, {
    option: "files.publishers",
    reloads: true,
    needs: ["state"],
    help: "Public keys of those who may publish files. Default: any member.",
  }),
};

export type FilesConfig = AgentConfig & Values<typeof settings>;

export const part: AgentPart<FilesConfig> = {
  settings,
  async start({ config: { filesDir }, log }) {
    removeLeftovers().catch(() => {});
    const warning = filesDir && (await folderWarning(filesDir));
    if (warning) log.warn({}, warning);
  },
};
