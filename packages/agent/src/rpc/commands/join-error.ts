/** Error text of a failed join in Serf's format: a count and one line for each address. Clients print it unchanged. */

import { joinFailureCode } from "@hearsay/node/engine/join-failure";

interface JoinFailure {
  readonly address: string;
  readonly error: string;
}

export function joinErrorText(failures: readonly JoinFailure[]): string {
  const noun = failures.length === 1 ? "error" : "errors";
  const lines = failures.map((failure) => `* Failed to join ${joinFailureText(failure)}`);
  return `${failures.length} ${noun} occurred:\n\t${lines.join("\n\t")}\n\n`;
}

/** `10.0.0.1:7946: cannot be reached`. An address at the start of the error is not repeated. */
export function joinFailureText({ address, error }: JoinFailure): string {
  const start = [`${address} `, `${address}: `, `"${address}": `].find((text) => error.startsWith(text)) ?? "";
  return `${address}: ${error.slice(start.length)}`;
}

/** For an agent without a key: explains that an answer which cannot be decrypted means the pool is encrypted. */
export function withoutKey(failure: JoinFailure): JoinFailure {
  if (joinFailureCode(failure) !== "decrypt-failed") return failure;
  return { ...failure, error: "that pool is encrypted and this agent has no key (HEARSAY_ENCRYPT_KEY)" };
}

/** Puts a join error, or any other text, on one line. */
export function oneLine(text: string): string {
  const [first, ...rest] = text.trim().split(/\s*\n\s*(?:\* )?/);
  if (/^\d+ errors? occurred:$/.test(first!) && rest.length > 0) return rest.join("; ");
  return [first!, ...rest].join(" ");
}
