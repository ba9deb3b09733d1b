/** Signed claims in a node. */

import type { NodeSettings } from "@hearsay/node/api/settings";
import type { ApiPart, Calls, Feature, Host } from "@hearsay/node/port/feature";
import { identityExtension } from "../protocol/extension.ts";
import { PartialRefusal } from "../protocol/partial-refusal.ts";
import type { Signer } from "../protocol/signer.ts";
import type { IdentityApi } from "./identity-api.ts";
import { IdentityCalls } from "./identity-calls.ts";
import { openIdentity } from "./identity-file.ts";
import type { WithIdentity } from "./identity-options.ts";
import { identityTables } from "./identity-tables.ts";
import { nodeIdentity } from "./node-identity.ts";
import { RevocationFile } from "./revocation-file.ts";

export interface SavedIdentity {
  readonly signer: Signer;
  readonly revocations: readonly Uint8Array[];
  /** Undefined: revoked keys are kept in memory only. */
  readonly file?: RevocationFile | undefined;
}

export const identityFeature: Feature<IdentityCalls, Calls<IdentityCalls>, SavedIdentity | undefined> = {
  ...identityTables,
  name: "identity",
  async load({ signedClaims, snapshotPath = signedClaims?.file }: NodeSettings & WithIdentity, platform, logger) {
    if (!signedClaims) return undefined;
    const signer = await openIdentity(signedClaims.file, platform.scheduler.time.wallNow(), logger, platform);
    const hasFile = signedClaims.trust.authority !== undefined && snapshotPath !== undefined;
    const file = hasFile ? await RevocationFile.open(`${snapshotPath}.revoked`, logger, platform.disk) : undefined;
    return { signer, revocations: file?.saved ?? [], file };
  },
  extensions: ({ isExtended, signedClaims, label }: NodeSettings & WithIdentity, _, saved) => {
    const settings = signedClaims &&
      saved && { ...signedClaims, label, signer: saved.signer, revocations: saved.revocations };
    return isExtended ? [identityExtension(settings), (scope) => new PartialRefusal(scope)] : [];
  },
  open: (host: Host<WithIdentity>, saved) => new IdentityCalls(host, saved?.file),
  api: (_, port): ApiPart<IdentityApi> => ({ members: { identity: nodeIdentity(port) } }),
};
