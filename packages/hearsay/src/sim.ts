/** The simulator: runs the protocol machines in virtual time on a simulated network, with faults and checkers. */

export * from "@hearsay/experiments";
export * from "@hearsay/sim";
