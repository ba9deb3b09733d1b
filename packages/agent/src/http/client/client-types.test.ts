/** `routes.ts`, the types of the client, has the routes and schemas of the server. */
import { expect, test } from "vitest";
import { clientTypes } from "../../../test/client-types.ts";
import { exactOpenApi } from "../openapi.ts";
import { ROUTES } from "../routes/index.ts";

test("the types of the client are those of the routes", async () => {
  await expect(clientTypes(exactOpenApi(ROUTES))).toMatchFileSnapshot("./routes.ts");
});
