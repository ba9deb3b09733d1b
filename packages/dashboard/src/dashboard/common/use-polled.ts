/** Data that the agent has no events for: loaded anew every some seconds while a view needs it. */
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";
import type { Polled } from "../api/poll.ts";
import type { Dashboard } from "./dashboard.ts";

/** Time until a refused request is repeated: ms. Most refusals last, for example if replicated state is off. */
const REFUSED_MS = 30_000;
/** The same for a request without an answer: ms. It is short, because such a failure ends with the agent's restart. */
const UNANSWERED_MS = 2000;
/** An answer that is polled expires when the next one is overdue by this time: ms. Lower values blank the view of a slow agent. */
const OVERDUE_MS = 6000;

/**
 * Without a connection there is no answer, because the last one may no longer be true. A program's page has one interval for all paths.
 * @param path of the API; undefined: nothing is needed now
 * @param everyMs undefined: the data is loaded only after each connection, and for each `version`
 * @param version a change loads the data at once. Until then, the result has `isOld`.
 */
export function usePolled<T>(
  dashboard: Dashboard,
  path: string | undefined,
  everyMs?: number,
  version?: number,
): Polled<T> & { readonly isOld?: boolean } {
  const [latest, setLatest] = useState<Polled<T> & { readonly path?: string; readonly version?: number | undefined }>(
    {},
  );
  const { state } = dashboard.link;
  const isLive = state.type === "live";
  const { poll } = dashboard.api;
  useEffect(() => (path === undefined ? undefined : poll?.add(path)), [poll, path]);
  useEffect(() => {
    if (poll || path === undefined || !isLive) return;
    let timer: number | undefined;
    let before: T | undefined;
    let isOver = false;
    const load = async () => {
      const expire = () => setLatest({ path, version, problem: "the agent’s answer is overdue" });
      if (everyMs !== undefined) timer = window.setTimeout(expire, OVERDUE_MS);
      const result = await dashboard.api.json<T>(path).catch((error: unknown) => {
        if (error instanceof ApiError) return error;
        throw error;
      });
      if (isOver) return;
      clearTimeout(timer);
      const hasFailed = result instanceof ApiError;
      setLatest(hasFailed ? { path, version, problem: result.message } : { path, version, answer: result, before });
      before = hasFailed ? undefined : result;
      const waitMs = !hasFailed ? everyMs : result.status === 0 ? UNANSWERED_MS : REFUSED_MS;
      if (waitMs !== undefined) timer = window.setTimeout(load, waitMs);
    };
    void load();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [dashboard, poll, path, everyMs, version, isLive]);
  useEffect(() => (isLive ? () => setLatest({}) : undefined), [isLive]);
  if (!isLive) return state.type === "lost" && path !== undefined ? { problem: state.problem } : {};
  if (poll) return (poll.results.get(path ?? "") ?? {}) as Polled<T>;
  return latest.path === path ? { ...latest, isOld: latest.version !== version } : {};
}
