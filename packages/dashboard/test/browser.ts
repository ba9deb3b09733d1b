/**
 * A browser in memory: the DOM of happy-dom, with a fixed layout, canvases that note what is drawn, and time that a test moves.
 * Tests read the page as indented lines, and act on it by the texts that a visitor sees.
 */
import { Window } from "happy-dom";
import { type ComponentChild, render } from "preact";
import { vi } from "vitest";

const { document, Event: DomEvent, HTMLElement: DomElement } = new Window() as unknown as typeof globalThis;

/** How the canvas is scaled, which stays after it is cleared. */
const isTransform = ([call]: readonly unknown[]): boolean => call === "setTransform";

/** An element that notes what a canvas shows: the calls since it was last cleared, and the changed properties. */
export type Drawing = HTMLCanvasElement & { readonly drawn: unknown[][] };

/** happy-dom has no layout: each element is 600 px wide and high, 10 px from the left and 20 px from the top of the window. */
const box = { x: 10, y: 20, left: 10, top: 20, width: 600, height: 600 };
Object.defineProperties(DomElement.prototype, {
  clientWidth: { value: box.width },
  getBoundingClientRect: { value: () => box },
});
// The colours of these tests are names of variables, which happy-dom would refuse as a background.
Object.defineProperty(Object.getPrototypeOf(document.body.style), "background", {
  set(this: CSSStyleDeclaration, colour: string) {
    this.setProperty("--background", colour);
  },
});

const createElement = document.createElementNS.bind(document);

export function createCanvas(): Drawing {
  const canvas = createElement("http://www.w3.org/1999/xhtml", "canvas") as HTMLCanvasElement;
  const drawn: unknown[][] = [];
  const context = new Proxy<Record<string | symbol, unknown>>(
    { canvas },
    {
      get: (known, name) =>
        known[name] ??
        ((...values: unknown[]) => {
          if (name === "clearRect") drawn.splice(0, drawn.length, ...drawn.filter(isTransform).slice(-1));
          drawn.push([name, ...values]);
          return name === "measureText" ? { width: 7 * String(values[0]).length } : undefined;
        }),
      set: (known, name, value) => {
        known[name] = value;
        drawn.push([name, "=", value]);
        return true;
      },
    },
  );
  return Object.assign(canvas, { drawn, getContext: () => context });
}

document.createElementNS = ((space: string, name: string) =>
  name === "canvas" ? createCanvas() : createElement(space, name)) as typeof createElement;

/** The elements below this one that match a selector. */
export const all = (element: Element, selector: string): HTMLElement[] => [
  ...element.querySelectorAll<HTMLElement>(selector),
];

/** Sends an event that bubbles. Returns false if a listener prevents what the browser would do. */
export const fire = (element: Element, type: string, fields: object = {}): boolean =>
  element.dispatchEvent(Object.assign(new DomEvent(type, { bubbles: true, cancelable: true }), fields));

/** Addresses of files without their folder. */
const fileName = (value: string): string => value.replace(/^file:.*\//, "");
/** Times in the time zone of the test, where the pages show the same text everywhere. */
const localTime = (value: string): string =>
  /^\d{4}-\d\d-\d\dT/.test(value) ? new Date(value).toTimeString().slice(0, 8) : value;

/** The page's lines: each element with its attributes, its own text behind it, and its children below it. */
function linesOf(element: HTMLElement, indent = ""): string[] {
  const {
    value = "",
    checked = false,
    disabled = false,
    open = false,
  } = element as HTMLInputElement & HTMLDialogElement;
  // The state that a visitor changes comes last. A canvas gets its size when it is drawn.
  const isField = element.matches("input:not([type=checkbox]):not([type=radio]), select, option, textarea");
  const state = { ...(isField && { value }), checked, disabled, open };
  const hidden = [
    "style",
    ...(element.localName === "page" ? ["id"] : []),
    ...Object.keys(state),
    ...(element.localName === "canvas" ? ["width", "height"] : []),
  ];
  const { style } = element;
  const words = [
    ...element
      .getAttributeNames()
      .filter((name) => !hidden.includes(name))
      .map(
        (name) => [name, element.getAttribute(name) || /^(required|readonly|hidden|autofocus)$/.test(name)] as const,
      ),
    ...Array.from(
      { length: style.length },
      (_, i) => [style.item(i).replace("--background", "background"), style.getPropertyValue(style.item(i))] as const,
    ),
    ...Object.entries(state),
  ]
    .filter(([, shown]) => shown !== "" && shown !== false)
    .map(([name, shown]) =>
      shown === true || shown === "true" ? name : `${name}=${localTime(fileName(String(shown)))}`,
    );
  const isText = element.children.length === 0;
  const head = [element.localName, ...(words.length > 0 ? [`[${words.join(", ")}]`] : [])].join(" ");
  if (isText) return [`${indent}${head}${element.textContent === "" ? "" : `: ${element.textContent}`}`];
  const lines = [`${indent}${head}`];
  let text = "";
  const endText = () => {
    if (text.trim() !== "") lines.push(`${indent}  "${text.trim()}"`);
    text = "";
  };
  for (const child of Array.from(element.childNodes)) {
    if (child.nodeType === child.TEXT_NODE) text += child.textContent;
    else {
      endText();
      lines.push(...linesOf(child as HTMLElement, `${indent}  `));
    }
  }
  endText();
  return lines;
}

export class Browser {
  readonly page = document.createElement("page");
  /** Media queries that hold, such as `(prefers-color-scheme: dark)`. */
  readonly media = new Set<string>();
  readonly #mediaListeners = new Map<string, Set<() => void>>();
  readonly #windowListeners = new Map<string, Set<() => void>>();
  readonly #frames = new Set<unknown>();
  #observers = 0;
  readonly location = { hash: "", pathname: "/", search: "", reload: vi.fn() };
  readonly storage = new Map<string, string>();
  readonly copied: string[] = [];

  /** Replaces the globals of a page until `vi.unstubAllGlobals`, and the timers until `vi.useRealTimers`. */
  constructor(now: Date) {
    vi.useFakeTimers({ now });
    const listeners = (of: Map<string, Set<() => void>>, name: string) => {
      if (!of.has(name)) of.set(name, new Set());
      return of.get(name)!;
    };
    const globals = {
      document,
      window: globalThis,
      location: this.location,
      history: { replaceState: () => (this.location.hash = "") },
      navigator: { clipboard: { writeText: async (text: string) => void this.copied.push(text) } },
      sessionStorage: {
        getItem: (name: string) => this.storage.get(name) ?? null,
        setItem: (name: string, value: string) => void this.storage.set(name, value),
        removeItem: (name: string) => void this.storage.delete(name),
      },
      innerHeight: 600,
      devicePixelRatio: 2,
      addEventListener: (type: string, listener: () => void) => listeners(this.#windowListeners, type).add(listener),
      removeEventListener: (type: string, listener: () => void) => this.#windowListeners.get(type)?.delete(listener),
      // Ten frames a second: a slow display, which costs a test little.
      requestAnimationFrame: (draw: (now: number) => void) => {
        const frame = setTimeout(() => {
          this.#frames.delete(frame);
          draw(performance.now());
        }, 100);
        this.#frames.add(frame);
        return frame;
      },
      cancelAnimationFrame: (frame: ReturnType<typeof setTimeout>) => {
        this.#frames.delete(frame);
        clearTimeout(frame);
      },
      getComputedStyle: () => ({
        getPropertyValue: (name: string) => ` ${name}${this.media.has("(prefers-color-scheme: dark)") ? "-dark" : ""}`,
      }),
      matchMedia: (query: string) => {
        const { media } = this;
        return {
          get matches() {
            return media.has(query);
          },
          addEventListener: (_: string, listener: () => void) => listeners(this.#mediaListeners, query).add(listener),
          removeEventListener: (_: string, listener: () => void) => this.#mediaListeners.get(query)?.delete(listener),
        };
      },
      ResizeObserver: this.#observerClass(),
    };
    this.page.id = "page";
    document.body.replaceChildren(this.page);
    Object.defineProperty(document, "hidden", { value: false, writable: true, configurable: true });
    for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);
  }

  #observerClass(): unknown {
    const count = (change: number) => (this.#observers += change);
    return class {
      readonly #notify: (entries: readonly object[]) => void;
      constructor(notify: (entries: readonly object[]) => void) {
        this.#notify = notify;
      }
      observe(): void {
        count(1);
        this.#notify([{ contentRect: { width: 600, height: 600 } }]);
      }
      disconnect(): void {
        count(-1);
      }
    };
  }

  async show(view: ComponentChild): Promise<void> {
    render(view, this.page);
    await this.wait();
  }

  /** Lets time pass, with everything that becomes due. */
  async wait(ms = 500): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
  }

  /** Removes the page, and gives the globals back. Returns what the page's views have left behind: names of listeners, and counts. */
  close(): string[] {
    render(null, this.page);
    // Preact ends the effects of a view after the next frame.
    vi.advanceTimersByTime(50);
    const left = [...this.#windowListeners, ...this.#mediaListeners].flatMap(([name, { size }]) => (size ? name : []));
    if (this.#frames.size > 0) left.push(`${this.#frames.size} frames`);
    if (this.#observers > 0) left.push(`${this.#observers} observers`);
    vi.useRealTimers();
    vi.unstubAllGlobals();
    return left;
  }

  lines(name = "page"): string[] {
    return linesOf(name === "page" ? this.page : this.#first(name, name));
  }

  /** What each canvas shows. */
  drawn(): string[] {
    const text = (value: unknown) => (typeof value === "number" ? String(Number(value.toFixed(1))) : String(value));
    const canvases = all(this.page, "canvas") as Drawing[];
    return canvases.flatMap(({ drawn, width, height }, i) => [
      `canvas ${i + 1}: ${width} × ${height}`,
      ...drawn.map((call) => `  ${call.map(text).join(" ")}`),
    ]);
  }

  /** Presses the button, or follows the link, with this text. `within`: text of a section around it. */
  async press(text: string, within = ""): Promise<void> {
    const has = (node: Element) => node.textContent.trim() === text;
    const element = this.#first("a, button", text, within, (one) => has(one) || all(one, "span").some(has));
    const isSubmit = element.getAttribute("type") === "submit";
    const isLeft = fire(element, isSubmit ? "submit" : "click");
    if (isSubmit && isLeft) throw new Error(`"${text}" loads the page anew`);
    const href = element.getAttribute("href");
    if (href?.startsWith("#")) await this.visit(href);
    else await this.wait();
  }

  async visit(hash: string): Promise<void> {
    this.location.hash = hash;
    for (const listener of this.#windowListeners.get("hashchange") ?? []) listener();
    await this.wait();
  }

  /** Gives the field with this label a value. */
  async enter(label: string, value: string | boolean, within = ""): Promise<void> {
    const around = this.#first("label", label, within, ({ textContent }) => textContent.trim().startsWith(label));
    const field = around.querySelector("input, select, textarea")!;
    Object.assign(field, typeof value === "string" ? { value } : { checked: value });
    fire(field, "input");
    fire(field, "change");
    await this.wait();
  }

  async setMedia(query: string, holds: boolean): Promise<void> {
    if (holds) this.media.add(query);
    else this.media.delete(query);
    for (const listener of this.#mediaListeners.get(query) ?? []) listener();
    await this.wait();
  }

  /** The smallest section with this text. */
  section(text: string): HTMLElement {
    const sections = all(this.page, "section").filter((section) => section.textContent.includes(text));
    if (sections.length === 0) throw new Error(`the page has no section "${text}"`);
    return sections.at(-1)!;
  }

  /** The lines of the part with this label for screen readers, or with the id of its title; none if the page has no such part now. */
  labelled(label: string): string[] {
    const [part] = all(this.page, `[aria-label="${label}"], [aria-labelledby="${label}"]`);
    return part === undefined ? [] : linesOf(part);
  }

  /** The element with this ARIA role. */
  role(role: string): HTMLElement {
    return this.#first(`[role="${role}"]`, role);
  }

  #first(selector: string, what: string, within = "", matches = (_: HTMLElement) => true): HTMLElement {
    const found = all(within === "" ? this.page : this.section(within), selector).find(matches);
    if (found === undefined) throw new Error(`the page has no "${what}"`);
    return found;
  }
}
