/** The label of the pool that `hearsay/app` makes for a project. A hash chooses its port range, so other programs may listen there. */

export const PROJECT_LABEL = "hearsay-project-";

/** Whether the error of a seed comes from such a program. A process that fails only at the key has the same label. */
export function isOtherProgram(label: string, error: string): boolean {
  return label.startsWith(PROJECT_LABEL) && !/\((connection refused|decrypt-failed|not-encrypted)\)$/.test(error);
}
