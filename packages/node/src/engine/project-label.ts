/** The label of the pool that `hearsay/app` makes for a project. A hash chooses its port range, so other programs may listen there. */

import { isKeyMismatch, type JoinFailureCode } from "./join-failure.ts";

export const PROJECT_LABEL = "hearsay-project-";

/** Whether the failure of a seed comes from such a program. A process that fails only at the key has the same label. */
export function isOtherProgram(label: string, code: JoinFailureCode): boolean {
  return label.startsWith(PROJECT_LABEL) && code !== "refused" && !isKeyMismatch(code);
}
