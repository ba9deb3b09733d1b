/** The HTTP routes of an agent with all features. */
import { allRoutes } from "../src/http/all-routes.ts";
import { operations } from "./composed.ts";

export const ROUTES = allRoutes(operations);
