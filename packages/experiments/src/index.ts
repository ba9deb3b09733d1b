/** The experiments that `hearsay sim run` and `hearsay/sim` offer. */

export { experiments } from "./registry.ts";
