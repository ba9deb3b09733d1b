/** Runs the `next` command, and leaves SIGINT and SIGTERM to the handler in lib/hearsay.js. Works with every shell. */
process.env.NEXT_MANUAL_SIG_HANDLE = "true";
await import("next/dist/bin/next");
