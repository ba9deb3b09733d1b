/** Next.js calls this function once in each server process, before the first request. */
export async function register() {
  // The edge runtime has no sockets.
  if (process.env.NEXT_RUNTIME === "nodejs") {
    const { start } = await import("./lib/hearsay.js");
    await start();
  }
}
