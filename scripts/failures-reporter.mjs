// @ts-check
/**
 * Vitest reporter that saves the failures of a run. The JSON report omits the difference between expected and received values, and the
 * errors outside tests, such as unhandled rejections.
 */
import { writeFileSync } from "node:fs";
import { relative } from "node:path";
import { stripVTControlCharacters } from "node:util";

/** @typedef {import("vitest/node").SerializedError} SerializedError */

export default class FailuresReporter {
  /** Writes a JSON list of `{ name, message }` to the file that `HEARSAY_FAILURES` names.
   *  @param {readonly import("vitest/node").TestModule[]} modules
   *  @param {readonly SerializedError[]} errors */
  onTestRunEnd(modules, errors) {
    const failures = [...errors.map(unhandledFailure), ...modules.flatMap(failuresOf)];
    writeFileSync(process.env.HEARSAY_FAILURES ?? "", JSON.stringify(failures));
  }
}

/** @param {SerializedError} error */
function unhandledFailure(error) {
  const { type = "Unhandled Error", VITEST_TEST_PATH: path, VITEST_TEST_NAME: test } = error;
  const place = [typeof path === "string" ? relative(".", path) : "vitest", test].filter(Boolean).join(" > ");
  return { name: `${type} in ${place}`, message: describe(error) };
}

/** The failed tests of a file, and the errors of its loading and of its hooks.
 *  @param {import("vitest/node").TestModule} module */
function failuresOf(module) {
  const file = relative(".", module.moduleId);
  const ofSuites = [module, ...module.children.allSuites()]
    .flatMap((suite) => suite.errors())
    .map((error) => ({ name: file, message: describe(error) }));
  const ofTests = [...module.children.allTests("failed")].map((test) => ({
    name: `${file} > ${test.fullName}`,
    message: (test.result().errors ?? []).map(describe).join("\n"),
  }));
  return [...ofSuites, ...ofTests];
}

/** @param {SerializedError} error
 *  @returns {string} */
function describe({ stack = "", message, diff, cause }) {
  const changedLines = stripVTControlCharacters(String(diff ?? "")).match(/^[-+].*/gm) ?? [];
  const frames = stack.match(/^\s+at (?!.*node_modules).*/gm) ?? [];
  const causes = cause ? [`caused by ${describe(cause)}`] : [];
  return [message, ...changedLines, ...frames, ...causes].join("\n");
}
