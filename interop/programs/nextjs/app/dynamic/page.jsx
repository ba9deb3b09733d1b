import { cachedStamp } from "../../stamp.js";

export const dynamic = "force-dynamic";

export default async function Page() {
  return <p>{await cachedStamp("dynamic")}</p>;
}
