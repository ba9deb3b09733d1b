/** The version of Hearsay, and the contact between two copies of the library in one process, as bundlers make them. */

/** A test compares it with the manifest. */
export const VERSION = "0.15.0";

/** The key of an internal member that another copy of the library may use, if that copy has the same version. */
export const keyOfCopies = (name: string): symbol => Symbol.for(`hearsay ${VERSION} ${name}`);
