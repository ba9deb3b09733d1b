/** Texts for the system's network error codes. */

export const NO_DESCRIPTOR = "no file descriptor left";

const words: Readonly<Record<string, string>> = {
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "network unreachable",
  ETIMEDOUT: "timed out",
  ECONNRESET: "connection reset",
  EPIPE: "connection reset",
  EACCES: "forbidden by the firewall",
  EPERM: "forbidden by the firewall",
  EINVAL: "not an address that can be dialled",
  EADDRNOTAVAIL: "not an address that can be dialled from here",
  EMFILE: NO_DESCRIPTOR,
  ENFILE: NO_DESCRIPTOR,
};

/** @param code such as `EHOSTUNREACH`; returned unchanged if there is no text for it */
export function systemWords(code: string): string {
  return Object.hasOwn(words, code) ? words[code]! : code;
}
