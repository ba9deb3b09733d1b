/** The design tokens that the canvas needs, for the colour scheme in use. */
const names = ["paper", "ink", "muted", "line", "idle", "informed", "suspect", "dead", "refuted", "relay"] as const;
export type Colours = Readonly<Record<(typeof names)[number], string>>;

export function readColours(): Colours {
  const style = getComputedStyle(document.documentElement);
  return Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()])) as Colours;
}
