/** The simulator: scenarios, experiments and the planner, which run the protocol machines in virtual time on a simulated network. */

export { experiments } from "@hearsay/experiments";
export * from "@hearsay/sim";
