/**
 * A browser in memory, as far as the pages need one: elements, events, canvases that note what is drawn, and time that a test moves.
 * Tests read the page as indented lines, and act on it by the texts that a visitor sees.
 */
import { type ComponentChild, render } from "preact";
import { vi } from "vitest";

type Listener = (event: object) => void;

abstract class FakeNode {
  parentNode: FakeElement | null = null;
  abstract readonly nodeType: number;

  get nextSibling(): FakeNode | null {
    const siblings = this.parentNode?.childNodes ?? [];
    return siblings[siblings.indexOf(this) + 1] ?? null;
  }

  remove(): void {
    const siblings = this.parentNode?.childNodes;
    siblings?.splice(siblings.indexOf(this), 1);
    this.parentNode = null;
  }
}

class FakeText extends FakeNode {
  readonly nodeType = 3;
  data: string;

  constructor(data: string) {
    super();
    this.data = data;
  }
}

/** How the canvas is scaled, which stays after it is cleared. */
const isTransform = ([call]: readonly unknown[]): boolean => call === "setTransform";

/** Properties that preact sets instead of attributes. */
const PROPERTIES = ["value", "checked", "disabled", "open", "scrollTop"] as const;

export class FakeElement extends FakeNode {
  readonly nodeType = 1;
  readonly localName: string;
  readonly childNodes: FakeNode[] = [];
  readonly attributes = new Map<string, string>();
  readonly style: Record<string, string> = {};
  readonly #listeners = new Map<string, Listener>();
  /** What a canvas shows: the calls since it was last cleared, and the changed properties. */
  readonly drawn: unknown[][] = [];
  width = 0;
  height = 0;

  constructor(localName: string) {
    super();
    this.localName = localName;
    const isField = /^(input|select|textarea)$/.test(localName);
    for (const name of PROPERTIES)
      if (
        isField ||
        name === "scrollTop" ||
        name === "open" ||
        (name === "disabled" && /button|fieldset/.test(localName))
      )
        Object.assign(this, { [name]: name === "value" ? "" : name === "scrollTop" ? 0 : false });
  }

  get firstChild(): FakeNode | null {
    return this.childNodes[0] ?? null;
  }

  /** The size of a canvas on the page: px. */
  get clientWidth(): number {
    return 600;
  }

  insertBefore(node: FakeNode, before: FakeNode | null): FakeNode {
    node.remove();
    const at = before === null ? this.childNodes.length : this.childNodes.indexOf(before);
    this.childNodes.splice(at, 0, node);
    node.parentNode = this;
    return node;
  }

  appendChild(node: FakeNode): FakeNode {
    return this.insertBefore(node, null);
  }

  removeChild(node: FakeNode): void {
    node.remove();
  }

  setAttribute(name: string, value: unknown): void {
    this.attributes.set(name, String(value));
  }

  removeAttribute(name: string): void {
    this.attributes.delete(name);
  }

  addEventListener(type: string, listener: Listener): void {
    this.#listeners.set(type, listener);
  }

  removeEventListener(type: string): void {
    this.#listeners.delete(type);
  }

  /** Calls the listeners of this element and of those around it. Returns false if one of them prevents what the browser would do. */
  fire(type: string, fields: object = {}): boolean {
    let isLeft = true;
    const event = { type, target: this, preventDefault: () => (isLeft = false), ...fields };
    for (let node: FakeElement | null = this; node; node = node.parentNode)
      node.#listeners.get(type)?.call(node, Object.assign(event, { currentTarget: node }));
    return isLeft;
  }

  *all(): Generator<FakeElement> {
    yield this;
    for (const child of this.childNodes) if (child instanceof FakeElement) yield* child.all();
  }

  get text(): string {
    return this.childNodes
      .map((child) => (child instanceof FakeText ? child.data : (child as FakeElement).text))
      .join("");
  }

  querySelectorAll(name: string): FakeElement[] {
    return [...this.all()].filter(({ localName }) => localName === name);
  }

  getBoundingClientRect(): object {
    return { x: 10, y: 20, left: 10, top: 20, width: 600, height: 600 };
  }

  setPointerCapture(_id: number): void {}

  focus(_options: object): void {}

  scrollIntoView(_options: object): void {}

  showModal(): void {
    Object.assign(this, { open: true });
  }

  close(): void {
    Object.assign(this, { open: false });
  }

  /** A drawing context that notes all calls and properties. */
  getContext(): object {
    const { drawn } = this;
    return new Proxy<Record<string | symbol, unknown>>(
      { canvas: this },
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
  }
}

/** Addresses of files without their folder. */
const fileName = (value: string): string => value.replace(/^file:.*\//, "");
/** Times in the time zone of the test, where the pages show the same text everywhere. */
const localTime = (value: string): string =>
  /^\d{4}-\d\d-\d\dT/.test(value) ? new Date(value).toTimeString().slice(0, 8) : value;

/** The page's lines: each element with its attributes, its own text behind it, and its children below it. */
function linesOf(element: FakeElement, indent = ""): string[] {
  const properties = PROPERTIES.filter((name) => name in element && name !== "scrollTop")
    .map((name) => [name, (element as unknown as Record<string, unknown>)[name]] as const)
    .filter(([, value]) => value !== "" && value !== false);
  const words = [...element.attributes, ...Object.entries(element.style), ...properties]
    .filter(([, value]) => value !== "")
    .map(([name, value]) =>
      value === true || value === "true" ? name : `${name}=${localTime(fileName(String(value)))}`,
    );
  const isText = element.childNodes.every((child) => child instanceof FakeText);
  const head = [element.localName, ...(words.length > 0 ? [`[${words.join(", ")}]`] : [])].join(" ");
  if (isText) return [`${indent}${head}${element.text === "" ? "" : `: ${element.text}`}`];
  const lines = [`${indent}${head}`];
  let text = "";
  const endText = () => {
    if (text.trim() !== "") lines.push(`${indent}  "${text.trim()}"`);
    text = "";
  };
  for (const child of element.childNodes) {
    if (child instanceof FakeText) text += child.data;
    else {
      endText();
      lines.push(...linesOf(child as FakeElement, `${indent}  `));
    }
  }
  endText();
  return lines;
}

export class FakeBrowser {
  readonly page = new FakeElement("page");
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
      document: {
        hidden: false,
        addEventListener: () => {},
        documentElement: new FakeElement("html"),
        createElementNS: (_: string, name: string) => new FakeElement(name),
        createTextNode: (data: string) => new FakeText(data),
        getElementById: () => this.page,
      },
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
      // Ten frames a second: a display for patient visitors, which costs a test little.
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
    render(view, this.page as never);
    await this.wait();
  }

  /** Lets time pass, with everything that becomes due. */
  async wait(ms = 500): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
  }

  /** Removes the page, and gives the globals back. Returns what the page's views have left behind: names of listeners, and counts. */
  close(): string[] {
    render(null, this.page as never);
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
    return linesOf(this.#first((element) => element.localName === name, name));
  }

  /** What each canvas shows. */
  drawn(): string[] {
    const text = (value: unknown) => (typeof value === "number" ? String(Number(value.toFixed(1))) : String(value));
    const canvases = this.page.querySelectorAll("canvas");
    return canvases.flatMap(({ drawn, width, height }, i) => [
      `canvas ${i + 1}: ${width} × ${height}`,
      ...drawn.map((call) => `  ${call.map(text).join(" ")}`),
    ]);
  }

  /** Presses the button, or follows the link, with this text. `within`: text of a section around it. */
  async press(text: string, within = ""): Promise<void> {
    const has = (node: FakeElement) => node.text.trim() === text;
    const isPressed = (element: FakeElement) =>
      /^(a|button)$/.test(element.localName) && (has(element) || element.querySelectorAll("span").some(has));
    const element = this.#first(isPressed, text, within);
    const isSubmit = element.attributes.get("type") === "submit";
    const isLeft = element.fire(isSubmit ? "submit" : "click");
    if (isSubmit && isLeft) throw new Error(`"${text}" loads the page anew`);
    const href = element.attributes.get("href");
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
    const around = this.#first(
      ({ localName, text }) => localName === "label" && text.trim().startsWith(label),
      label,
      within,
    );
    const field = [...around.all()].find(({ localName }) => /^(input|select)$/.test(localName))!;
    Object.assign(field, typeof value === "string" ? { value } : { checked: value });
    field.fire("input");
    field.fire("change");
    await this.wait();
  }

  async setMedia(query: string, holds: boolean): Promise<void> {
    if (holds) this.media.add(query);
    else this.media.delete(query);
    for (const listener of this.#mediaListeners.get(query) ?? []) listener();
    await this.wait();
  }

  /** The smallest section with this text. */
  section(text: string): FakeElement {
    const sections = this.page.querySelectorAll("section").filter((section) => section.text.includes(text));
    if (sections.length === 0) throw new Error(`the page has no section "${text}"`);
    return sections.at(-1)!;
  }

  /** The lines of the part with this label for screen readers, or with the id of its title; none if the page has no such part now. */
  labelled(label: string): string[] {
    const part = [...this.page.all()].find(({ attributes }) =>
      [attributes.get("aria-label"), attributes.get("aria-labelledby")].includes(label),
    );
    return part === undefined ? [] : linesOf(part);
  }

  /** The element with this ARIA role. */
  role(role: string): FakeElement {
    return this.#first(({ attributes }) => attributes.get("role") === role, role);
  }

  #first(matches: (element: FakeElement) => boolean, what: string, within = ""): FakeElement {
    const found = [...(within === "" ? this.page : this.section(within)).all()].find(matches);
    if (found === undefined) throw new Error(`the page has no "${what}"`);
    return found;
  }
}
