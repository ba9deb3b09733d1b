/** Finds integers in JSON that `JSON.parse` would round. Doubles hold all integers only up to 2^53, while ids often have 64 bits. */

/** Strings and numbers of valid JSON. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/**
 * Returns a sentence about the first integer that would come back with other digits, or undefined. A number with a fraction or an
 * exponent counts as a double, unless it exceeds their range. Every text that `JSON.stringify` writes passes.
 * @param json valid JSON
 */
export function roundedInteger(json: string): string | undefined {
  if (!/\d(\d{15}|[eE])/.test(json)) return undefined;
  for (const [token] of json.matchAll(TOKENS)) {
    if (token[0] === '"') continue;
    const isRounded = /^-?\d{16,}$/.test(token) && String(Number(token)) !== token;
    if (!isRounded && Number.isFinite(Number(token))) continue;
    const shown = token.length > 40 ? `${token.slice(0, 40)}…` : token;
    return `the integer ${shown} would become ${Number(token)}; send it as a string`;
  }
  return undefined;
}
