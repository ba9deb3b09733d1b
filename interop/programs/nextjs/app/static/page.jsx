import { cachedStamp } from "../../stamp.js";

export default async function Page() {
  return <p>{await cachedStamp("static")}</p>;
}
