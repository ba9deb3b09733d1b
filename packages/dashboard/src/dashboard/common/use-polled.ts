/** Data that the agent has no events for: loaded anew every some seconds while a view needs it. */
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";
import type { Polled } from "../api/poll.ts";
import type { Dashboard } from "./dashboard.ts";

/** Time until a refused request is repeated: ms. Most refusals last, for example if replicated state is off. */
const REFUSED_MS = 30_000;

/** @param path of the API; undefined: nothing is needed now. A program's page has one interval for all paths. */
export function usePolled<T>(dashboard: Dashboard, path: string | undefined, everyMs: number): Polled<T> {
  const [latest, setLatest] = useState<Polled<T> & { readonly path?: string }>({});
  const isLive = dashboard.link.state.type === "live";
  const { poll } = dashboard.api;
  useEffect(() => (path === undefined ? undefined : poll?.add(path)), [poll, path]);
  useEffect(() => {
    if (poll || path === undefined || !isLive) return;
    let timer: number | undefined;
    let before: T | undefined;
    let isOver = false;
    const load = async () => {
      const result = await dashboard.api.json<T>(path).catch((error: unknown) => {
        if (error instanceof ApiError) return error;
        throw error;
      });
      if (isOver) return;
      const hasFailed = result instanceof ApiError;
      setLatest(hasFailed ? { path, problem: result.message } : { path, answer: result, before });
      before = hasFailed ? undefined : result;
      timer = window.setTimeout(load, hasFailed && result.status !== 0 ? REFUSED_MS : everyMs);
    };
    void load();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [dashboard, poll, path, everyMs, isLive]);
  if (poll) return (poll.results.get(path ?? "") ?? {}) as Polled<T>;
  return latest.path === path ? latest : {};
}
