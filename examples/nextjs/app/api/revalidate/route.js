import { revalidateTag } from "next/cache";

// A real application checks first who calls this route.
export function POST() {
  revalidateTag("news", { expire: 0 });
  return new Response(null, { status: 204 });
}
