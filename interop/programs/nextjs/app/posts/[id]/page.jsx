import { cachedStamp } from "../../../stamp.js";

export const dynamicParams = false;
export const generateStaticParams = () => [{ id: "1" }, { id: "2" }];

export default async function Page({ params }) {
  return <p>{await cachedStamp(`post-${(await params).id}`)}</p>;
}
