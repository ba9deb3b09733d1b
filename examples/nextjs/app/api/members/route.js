import { getNode } from "../../../lib/hearsay.js";

export async function GET() {
  const node = await getNode();
  return Response.json(node.members().map(({ name, status }) => ({ name, status })));
}
