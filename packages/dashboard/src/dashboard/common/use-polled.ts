/** Data that the agent has no events for: loaded anew every some seconds while a view needs it. */
import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api/client.ts";
import type { Dashboard } from "./dashboard.ts";

/** @param path of the API; undefined: nothing is needed now */
export function usePolled<T>(dashboard: Dashboard, path: string | undefined, everyMs: number): T | undefined {
  const [answer, setAnswer] = useState<T>();
  const isLive = dashboard.link.state.type === "live";
  useEffect(() => {
    if (path === undefined || !isLive) return;
    const load = async () => {
      try {
        setAnswer(await dashboard.api.json<T>(path));
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        // The agent refuses, for example because its replicated state is off. It will refuse again.
        if (error.status !== 0) clearInterval(timer);
      }
    };
    const timer = setInterval(load, everyMs);
    void load();
    return () => clearInterval(timer);
  }, [dashboard, path, everyMs, isLive]);
  return answer;
}
