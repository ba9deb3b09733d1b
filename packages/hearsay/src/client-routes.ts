/**
 * The place of the types of the HTTP API's routes. In the published declarations, the build replaces this file with the types that
 * `scripts/client-types.mjs` writes from the routes of the agent and its features.
 */
export type Routes = Record<never, never>;
