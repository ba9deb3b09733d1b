/** Lists of names in warnings and errors. */

const MAX_NAMED = 20;

/** `a, b, c`, or `a, b, … and 5 more` */
export function listed(names: readonly string[]): string {
  const more = names.length - MAX_NAMED;
  return `${names.slice(0, MAX_NAMED).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}
