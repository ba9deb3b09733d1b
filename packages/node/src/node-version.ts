/** The versions of Node.js that this package supports. `engines` in package.json has the same ranges. */
import { NodeError } from "./api/errors.ts";

const oldest: readonly (readonly [major: number, minor: number])[] = [
  [20, 19],
  [22, 12],
];

/** A message for users if the version is not supported: it is too old, or between the two ranges. */
export function unsupportedNode(version: string = process.versions.node): string | undefined {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const last = oldest[oldest.length - 1]!;
  const isSupported = major > last[0] || oldest.some((range) => major === range[0] && minor >= range[1]);
  if (isSupported) return undefined;
  return `Hearsay requires Node.js ${oldest.map((range) => range.join(".")).join(" or ")} or newer; the current version is ${version}`;
}

/** Throws UNSUPPORTED on such a version, where a node would fail later with a less clear error. */
export function requireSupportedNode(): void {
  const problem = unsupportedNode();
  if (problem !== undefined) throw new NodeError("UNSUPPORTED", problem);
}
