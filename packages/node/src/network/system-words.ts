/** Texts for the system's network error codes. */

export const NO_DESCRIPTOR = "out of file descriptors";

export const lacksDescriptor = (code: string | undefined): code is "EMFILE" | "ENFILE" =>
  code === "EMFILE" || code === "ENFILE";

const words: Readonly<Record<string, string>> = {
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network unreachable",
  ETIMEDOUT: "timed out",
  ECONNRESET: "connection reset",
  EPIPE: "connection reset",
  EACCES: "blocked by the firewall",
  EPERM: "blocked by the firewall",
  EINVAL: "invalid destination address",
  EADDRNOTAVAIL: "address not available from this host",
  EMFILE: NO_DESCRIPTOR,
  ENFILE: NO_DESCRIPTOR,
};

/** @param code such as `EHOSTUNREACH`; returned unchanged if it has no description */
export function systemWords(code: string): string {
  return Object.hasOwn(words, code) ? words[code]! : code;
}
