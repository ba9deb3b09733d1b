// @ts-check
/**
 * Lets the published functions accept `undefined` for an option, also under `exactOptionalPropertyTypes`. Only the parameters become
 * wider. With `| undefined` in the interfaces of the options, programs that spread such an object over their defaults would not compile.
 */

/** The declarations of `hearsay`, as the other entry points import them. */
export const mainTypes = "./index.cjs";

const declarations = `
/** Options as a function accepts them: an optional one may be \`undefined\`, which has the same effect as leaving it out. */
type OrUndefined<T> = { [K in keyof T]: NestedOptions<T[K]> | (undefined extends T[K] ? undefined : never) };
/** The value of an option. \`OrUndefined\` also applies to a group of optional settings, such as \`config\`. */
type NestedOptions<T> = T extends readonly unknown[] ? { [I in keyof T]: NestedOptions<T[I]> } : T extends object ? ({} extends T ? OrUndefined<T> : T) : T;
`;

/** A parameter named `options`, unless it is required and has no named type: the rate limiters dictate those. */
const parameter = /(?<=\(|, )(options\?: |options: (?!\{))(\w+(?=, )|.*?(?=\): ))/gs;

/** @param {string} code the declarations of an entry point
 *  @param {boolean} exportsType whether this entry point exports `OrUndefined` */
export function acceptingUndefined(code, exportsType) {
  const widened = code.replace(parameter, "$1OrUndefined<$2>");
  if (!exportsType) return `import { OrUndefined } from "${mainTypes}";\n${widened}`;
  return widened.replace(/^export \{/m, "$& type OrUndefined,") + declarations;
}
