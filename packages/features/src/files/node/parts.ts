/** The code for files, loaded as one when a node first uses them. */

export { recordsOf } from "../../rollouts/node/records.ts";
export { FileService } from "./file-service.ts";
