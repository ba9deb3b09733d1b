// Next.js bundles the cache handler into each edge route.
export const runtime = "edge";
export const GET = () => new Response("edge");
