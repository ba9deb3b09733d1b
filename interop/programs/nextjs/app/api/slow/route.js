import { setTimeout as sleep } from "node:timers/promises";
import { revalidateTag } from "next/cache";
import { after } from "next/server";

/** Uses the node when the body has ended, and again after the response. */
export async function POST(request) {
  await request.text();
  const node = await globalThis.hearsay;
  await node.shared.set("slow", true);
  after(async () => {
    await sleep(500);
    revalidateTag("news", { expire: 0 });
  });
  return new Response(node.local().status);
}
