import { unstable_cache } from "next/cache";

// The time stands for the result of a database query.
const loadNews = unstable_cache(async () => new Date().toISOString(), ["news"], { tags: ["news"] });

export default async function Page() {
  return <p>{`News of ${await loadNews()}`}</p>;
}
