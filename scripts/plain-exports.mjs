// @ts-check
/**
 * A plugin for Vitest that lowers the CPU time of simulations. Vitest turns each use of an imported name into a call of a getter on an
 * object in dictionary mode, which V8 cannot inline. After a source module has run, the plugin replaces these getters with their values.
 */

/** Runs at the end of a module, with its exports. @param {Record<string, unknown>} exports */
function makePlain(exports) {
  for (const [name, value] of Object.entries(exports)) Object.defineProperty(exports, name, { value, writable: true });
  // V8 gives an object fast properties once it has served as a prototype.
  const heir = Object.create(exports);
  for (const _ in heir) break;
}

/** @type {import("vitest/config").Plugin} */
export const plainExports = {
  name: "plain-exports",
  enforce: "post",
  transform(code, id) {
    if (!/\/packages\/[^/]+\/src\/.*(?<!\.test)\.ts$/.test(id)) return undefined;
    // The added line follows all others, so the source map stays right.
    return { code: `${code}\n;(${makePlain})(__vite_ssr_exports__);`, map: null };
  },
};
