/** Checks the names of zones and regions. A region's name becomes the tag `zone` in the upper pool, so both have the same form. */
import { namePattern } from "@hearsay/mesh/peers/scope-names";
import { isLearning } from "@hearsay/mesh/peers/zone-finder";

/** Throws RangeError for a name that is malformed, or that asks the node to learn its zone. */
export function checkPlaceName(what: "zone" | "region", name: string): void {
  if (!namePattern.test(name))
    throw new RangeError(
      `the ${what} name must be 1 to 63 letters, digits, "-" or "_", received ${JSON.stringify(name)}`,
    );
  if (isLearning(name))
    throw new RangeError(
      `the ${what} name must be a fixed name when zones are connected, received ${JSON.stringify(name)}`,
    );
}
