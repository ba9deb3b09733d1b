/** The state of the page: the connection to the agent, and the members that it reports. Views are drawn again after changes. */
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { Api } from "../api/client.ts";
import { Link } from "../pool/link.ts";
import { type Change, Pool } from "../pool/pool.ts";

/** Shortest time between two drawings of the views, except for the map's points: ms. Lower values cost the browser more time in a busy pool. */
const REDRAW_MS = 250;

export class Dashboard {
  readonly api: Api;
  readonly pool = new Pool();
  readonly link: Link;
  /** The values of `useKept`, by name. */
  readonly kept = new Map<string, unknown>();
  readonly #views = new Set<() => void>();
  readonly #changes = new Set<(change: Change) => void>();
  #timer: number | undefined;

  constructor(api = new Api()) {
    this.api = api;
    this.link = new Link(api, this.pool);
  }

  /** Whether a program serves the page. It has only the routes that read, and none that show messages. */
  get isOfProgram(): boolean {
    return this.api.poll !== undefined;
  }

  start(): void {
    this.pool.onChange = (change) => {
      if (change !== undefined) for (const listener of this.#changes) listener(change);
      this.redraw();
    };
    this.link.onChange = () => this.redraw();
    void this.link.run();
    // Moves the ages on.
    setInterval(() => document.hidden || this.redraw(), 1000);
  }

  /** Why the page cannot change the pool now. */
  get obstacle(): string | undefined {
    if (this.isOfProgram) return "This page is read-only.";
    return this.link.state.type === "live" ? undefined : "The agent is not connected.";
  }

  /** Whether the agent announces this letter in `capabilities`. Agents refuse requests for functions that they lack. */
  can(letter: "s" | "l"): boolean {
    return this.pool.member(this.pool.self)?.capabilities.includes(letter) ?? false;
  }

  /** The time of the agent's clock. */
  now(): number {
    return Date.now() + this.api.clockOffsetMs;
  }

  redraw(): void {
    this.#timer ??= window.setTimeout(() => {
      this.#timer = undefined;
      for (const draw of this.#views) draw();
    }, REDRAW_MS);
  }

  /** Calls the listener with each change of a member at once. Returns a function that ends this. */
  onMemberChange(listener: (change: Change) => void): () => void {
    this.#changes.add(listener);
    return () => this.#changes.delete(listener);
  }

  /** Returns a function that ends this. */
  onRedraw(draw: () => void): () => void {
    this.#views.add(draw);
    return () => this.#views.delete(draw);
  }
}

export const DashboardContext = createContext<Dashboard>(undefined as never);

/** The page's state. The component is drawn again after each change. */
export function useDashboard(): Dashboard {
  const dashboard = useContext(DashboardContext);
  const [, draw] = useState(0);
  useEffect(() => dashboard.onRedraw(() => draw((count) => count + 1)), [dashboard]);
  return dashboard;
}

/** Like `useState`, but the value outlasts the view, and can be set while another view is open. */
export function useKept<T>(name: string, initial: T): [value: T, setValue: (value: T) => void] {
  const dashboard = useDashboard();
  const [, draw] = useState(0);
  const setValue = (value: T) => {
    dashboard.kept.set(name, value);
    draw((count) => count + 1);
    // The view may have been closed and opened again since this function was made.
    dashboard.redraw();
  };
  return [dashboard.kept.has(name) ? (dashboard.kept.get(name) as T) : initial, setValue];
}
