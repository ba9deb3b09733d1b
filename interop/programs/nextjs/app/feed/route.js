import { cachedStamp } from "../../stamp.js";

export const dynamic = "force-static";
export const GET = async () => new Response(await cachedStamp("feed"));
