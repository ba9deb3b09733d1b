/** While a seed keeps a join waiting, asks it for a referral (`mesh/src/referrals.ts`), and makes a whole join at that member. */

import { randomInt } from "node:crypto";
import { setMaxListeners } from "node:events";
import { type Endpoint, formatEndpoint, type Swim } from "@hearsay/core";
import { decodeReferral, type Referral } from "@hearsay/mesh/referrals";
import { onAbort } from "../api/on-abort.ts";
import { pause } from "../time/pause.ts";
import type { ReturnPathHost } from "./return-path.ts";

/** Pauses before the questions, in probe timeouts. They grow, because the seed must read the questions of all joiners. */
const PAUSES = [2, 3, 5, 7];

export interface ReferralHost extends ReturnPathHost {
  readonly swim: Swim;
}

/** Resolves to an error text, or to undefined after a success. */
type Join = (to: Endpoint) => Promise<string | undefined>;

/** Resolves to the result of the join at the seed, unless the join at another member succeeds first. */
export async function joinWithReferral(host: ReferralHost, seed: Endpoint, join: Join): Promise<string | undefined> {
  const { swim, time, probeTimeoutMs, run } = host;
  if (swim.aliveCount > 1) return join(seed);
  const ended = new AbortController();
  setMaxListeners(0, host.signal);
  const stopListening = onAbort(host.signal, () => ended.abort());
  const seqNo = randomInt(2 ** 31, 2 ** 32);
  let isFollowing = false;
  const isWanted = () => !ended.signal.aborted && !isFollowing && swim.aliveCount <= 1;
  try {
    return await new Promise((resolve, reject) => {
      const follow = async (referral: Referral | undefined) => {
        if (!referral || !isWanted()) return;
        isFollowing = true;
        if ((await join(referral.member)) !== undefined) isFollowing = false;
        // A member that has not received the seed's list yet would make the pool seem smaller, and without its data.
        else if (isListed(swim, referral.seed)) resolve(undefined);
      };
      // The protocol machine calls `onAck`, and is not reentrant.
      const onAck = (payload: Uint8Array | null) => Promise.resolve(decodeReferral(payload)).then(follow).catch(reject);
      const ask = async () => {
        for (const share of PAUSES) {
          await pause(time, share * probeTimeoutMs, ended.signal);
          if (ended.signal.aborted) return;
          if (isWanted()) run((now) => swim.pingFrom({ seqNo, addr: swim.local().addr, onAck }, seed, "", now));
        }
      };
      join(seed).then(resolve, reject);
      ask().catch(reject);
    });
  } finally {
    ended.abort();
    stopListening();
    swim.forgetPing(seqNo);
  }
}

function isListed(swim: Swim, at: Endpoint): boolean {
  const text = formatEndpoint(at);
  return swim.members().some(({ endpoint }) => formatEndpoint(endpoint) === text);
}
