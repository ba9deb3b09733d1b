/** The published package: the public API of a node. The `hearsay` command is in `command-line.ts`. */
export * from "@hearsay/node";
