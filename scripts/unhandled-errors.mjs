// @ts-check
/** Vitest reporter that saves the errors outside tests, such as unhandled rejections. They fail a run, but the JSON report omits them. */
import { writeFileSync } from "node:fs";
import { relative } from "node:path";

export default class UnhandledErrors {
  /** Writes a JSON list of `{ name, message }` to the file that `HEARSAY_UNHANDLED_ERRORS` names.
   *  @param {unknown} _modules
   *  @param {readonly import("vitest/node").SerializedError[]} errors */
  onTestRunEnd(_modules, errors) {
    const entries = errors.map((error) => {
      const { type = "Unhandled Error", VITEST_TEST_PATH: path, VITEST_TEST_NAME: test } = error;
      const place = [typeof path === "string" ? relative(".", path) : "vitest", test].filter(Boolean).join(" > ");
      return { name: `${type} in ${place}`, message: describe(error) };
    });
    writeFileSync(process.env.HEARSAY_UNHANDLED_ERRORS ?? "", JSON.stringify(entries));
  }
}

/** @param {import("vitest/node").SerializedError} error
 *  @returns {string} */
function describe({ stack, message, cause }) {
  const text = String(stack || message);
  return cause ? `${text}\ncaused by ${describe(cause)}` : text;
}
