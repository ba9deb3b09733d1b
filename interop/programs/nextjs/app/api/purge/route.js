import { revalidatePath, revalidateTag } from "next/cache";

export async function POST(request) {
  const { tag, path, type } = await request.json();
  if (tag) revalidateTag(tag, { expire: 0 });
  else revalidatePath(path, type);
  return new Response(null, { status: 204 });
}
