/** Warns of environment variables that are probably mistakes, although a node can start with them. */

import { warnOnce } from "@hearsay/node/log/process-warning";
import { nearest } from "@hearsay/node/options/nearest";

const PREFIX = "HEARSAY_";
const KNOWN = ["SEEDS", "ENCRYPT_KEY", "INSECURE", "BIND", "ADVERTISE", "NAME"];
/** The variables that an agent gives to its scripts, and that Kubernetes derives from the names of services. */
const FOREIGN = /^HEARSAY_ROLL|_SERVICE_|_PORT(_|$)/;
/** A reference to a variable, in the syntax of shells, Kubernetes, Windows or templates. */
const PLACEHOLDER = /\$[{(A-Z]|%\w+%|\{\{/;

export function warnOfVariables(env: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(env)) {
    const rest = name.slice(PREFIX.length);
    if (!value || !name.startsWith(PREFIX) || KNOWN.includes(rest) || FOREIGN.test(name)) continue;
    const unset = KNOWN.filter((known) => !env[PREFIX + known]);
    const meant = nearest(rest, KNOWN) ?? unset.find((known) => shareWord(known, rest));
    if (meant) warnOnce("HEARSAY_BAD_VARIABLE", `ignoring unknown variable ${name}; did you mean ${PREFIX}${meant}?`);
  }
  if (PLACEHOLDER.test(env.HEARSAY_NAME ?? "")) {
    const problem = "contains an unexpanded placeholder, so all processes get the same name";
    warnOnce("HEARSAY_BAD_VARIABLE", `HEARSAY_NAME: ${env.HEARSAY_NAME} ${problem}; unset it to use the host name`);
  }
}

function shareWord(a: string, b: string): boolean {
  const singularsOf = (name: string) => name.split("_").map((word) => word.replace(/S$/, ""));
  return singularsOf(a).some((word) => singularsOf(b).includes(word));
}
