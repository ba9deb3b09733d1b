import { unstable_cache } from "next/cache";

/** A new text for each call, which tells whether `next build` has made it. */
export const stamp = () =>
  `stamp:${process.env.NEXT_PHASE === "phase-production-build" ? "built" : "live"}:${crypto.randomUUID()}`;

export const cachedStamp = (tag) => unstable_cache(async () => stamp(), [tag], { tags: [tag] })();
