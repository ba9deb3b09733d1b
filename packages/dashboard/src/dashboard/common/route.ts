/** The view in the address: `#members`, `#members/NAME` or `#activity/NAME` for one member, or `#versions/NAME` for one roll-out. */
import { useEffect, useState } from "preact/hooks";

export const VIEWS = ["map", "members", "activity", "data", "versions", "flow", "actions"] as const;

export interface Route {
  readonly view: (typeof VIEWS)[number];
  /** The member or roll-out whose page is open. */
  readonly name?: string;
}

export function parseRoute(hash: string): Route {
  const [view, name] = hash.replace(/^#/, "").split("/");
  const known = VIEWS.find((one) => one === view) ?? "map";
  return name ? { view: known, name: decoded(name) } : { view: known };
}

export const memberAddress = (name: string): string => `#members/${encodeURIComponent(name)}`;
export const activityAddress = (name: string): string => `#activity/${encodeURIComponent(name)}`;
export const rolloutAddress = (name: string): string => `#versions/${encodeURIComponent(name)}`;

export function useRoute(): Route {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  useEffect(() => {
    const change = () => setRoute(parseRoute(location.hash));
    addEventListener("hashchange", change);
    return () => removeEventListener("hashchange", change);
  }, []);
  return route;
}

/**
 * Takes a token out of the address (`#token=…`), so that it does not stay visible and is not copied with it. The browser's list of
 * visited pages still has the first address.
 */
export function takeToken(): string | undefined {
  const [, token] = /^#token=(.+)$/.exec(location.hash) ?? [];
  if (token === undefined) return undefined;
  history.replaceState(null, "", location.pathname + location.search);
  return decoded(token);
}

/** Undoes the encoding of an address. A text that was typed without it may have a "%" of its own, and stays as it is. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
