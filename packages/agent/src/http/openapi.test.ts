/** The OpenAPI document is valid, describes all routes, and fits their answers. */
import { Validator } from "@seriousme/openapi-schema-validator";
import { expect, test } from "vitest";
import { HttpTest } from "../../test/http-server.ts";
import { ROUTES } from "../../test/routes.ts";
import { openApi } from "./openapi.ts";

test("the document is valid OpenAPI 3.1, and describes all routes", async () => {
  await using agent = await HttpTest.start();
  const { body } = await agent.ask("GET /openapi.json", { headers: { authorization: "" } });
  const { valid, errors } = await new Validator().validate(structuredClone(body));
  expect(errors ?? []).toEqual([]);
  expect(valid).toBe(true);
  const described = Object.entries(body.paths as object).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`),
  );
  // Clients need a token, but for public routes.
  expect([body.security, body.components.securitySchemes]).toEqual([
    [{ token: [] }],
    { token: { type: "http", scheme: "bearer" } },
  ]);
  for (const { method, path, isPublic } of ROUTES) {
    const { security, responses } = body.paths[path][method.toLowerCase()];
    expect(security, path).toEqual(isPublic ? [] : undefined);
    expect(responses.default.content["application/json"].schema, path).toEqual({
      $ref: "#/components/schemas/Problem",
    });
  }
  expect(described.sort()).toEqual(ROUTES.map(({ method, path }) => `${method} ${path}`).sort());
});

interface Schema {
  readonly type?: unknown;
  readonly format?: string;
  readonly const?: unknown;
}

/** All objects of the document, each with its place: the path or named schema, and the fields that lead to it. */
function partsOf(value: unknown, place = "", isField = false): (readonly [string, Schema])[] {
  if (typeof value !== "object" || value === null) return [];
  const parts = Object.entries(value).flatMap(([key, part]) => {
    const name = isField ? key : key === "schema" && "name" in value ? value.name : undefined;
    const inner = name === undefined ? place : `${place} ${name}`.trim();
    return partsOf(part, inner, !isField && ["paths", "schemas", "properties"].includes(key));
  });
  return [[place, value], ...parts];
}

/** The places of numbers that can have a fraction. All others are whole: declare them by `whole` or `integer()` of describe.ts. */
const FRACTIONS = [
  /^Aggregate (value|reading (age|count|sum|mean|min|max|variance|quantiles p\d+|\w+Error))$/,
  /^\/v1\/aggregates\/\{name\} (value|roundMs)$/,
  /^\/v1\/(coordinates|members\/\{name\}\/rtt) .*\b(vec|height|adjustment|error|rttMs)$/,
  /^\/v1\/rollouts(\/\{name\}| rollouts) (stages|healthy|aggregate most)$/,
  /^\/v1\/stats(\/history samples)? probes limitsMs$/,
];

test("whole numbers are declared as integers", () => {
  const places = partsOf(openApi(ROUTES)).flatMap(([place, { type }]) => (type === "number" ? [place] : []));
  const unlisted = places.filter((place) => !FRACTIONS.some((pattern) => pattern.test(place)));
  expect(unlisted, "use `whole` or `integer()` of describe.ts, or add the place to FRACTIONS").toEqual([]);
  expect(FRACTIONS.filter((pattern) => !places.some((place) => pattern.test(place)))).toEqual([]);
});

test("all numbers have a format of 64 bits, and no schema is a constant", () => {
  const parts = partsOf(openApi(ROUTES));
  const numbers = parts.filter(([, { type }]) => type === "number" || type === "integer");
  const forms = new Set(numbers.map(([, { type, format }]) => `${type} ${format}`));
  expect(forms).toEqual(new Set(["integer int64", "number double"]));
  expect(parts.filter(([, schema]) => "const" in schema)).toEqual([]);
});

test("the document is as recorded, one operation or schema to a line", async () => {
  const { paths, components } = openApi(ROUTES) as Record<"paths" | "components", Record<string, object>>;
  const lines = Object.entries({ ...paths, ...components }).flatMap(([group, parts]) =>
    Object.entries(parts).map(([name, part]) => `${group} ${name} ${JSON.stringify(part)}\n`),
  );
  await expect(lines.sort().join("")).toMatchFileSnapshot("openapi.txt");
});
