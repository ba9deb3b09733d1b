/** The invariants of the states of a hand-over, which the ring's README draws. The enumeration and the swarm check them. */
import type { HandOver } from "../hand-over.ts";
import { CONFIRMATION_MS, UNHEARD_MS } from "../limits.ts";
import { isPassing, MAX_ENDED } from "../messages.ts";
import type { Peer, Stay } from "../peer.ts";
import { MAX_FAILED } from "../verdicts.ts";

type States = HandOver["states"];

export function* brokenInvariants(states: States): Iterable<string> {
  const { entry, hasServed, phase, term, lostAs, isInReunion, peers, ends, misfiled } = states;
  if (entry !== "joined" && (hasServed || phase === "settled")) yield "a node serves and settles only after its join";
  if (lostAs === term) yield "a lost term has ended";
  if ((phase === "recovering" || isInReunion) && !lostAs) yield "recovery and reunion follow a loss";
  if (isInReunion && phase === "settled") yield "a reunion ends when the node settles";
  if (misfiled.length > 0) yield `the groups match the records (${misfiled})`;
  if (ends.length > MAX_ENDED) yield "the log of ended terms is bounded";
  if (ends.some(({ at, returnedAt = at }) => returnedAt < at)) yield "a term returns only after its end";
  if (peers.filter(({ failedAs, isListed }) => failedAs && !isListed).length > MAX_FAILED)
    yield "the verdicts on reaped members are bounded";
  if (peers.filter(({ isStranger }) => isStranger).length > MAX_FAILED) yield "the strangers are bounded";
  for (const peer of peers) for (const text of ofPeer(states, peer)) yield `${text} (${peer.name})`;
}

function* ofPeer(states: States, peer: Peer): Iterable<string> {
  const { stay, failedAs, returnsFrom, sourceTerm, rumour, arbitration, told } = peer;
  if (states.phase === "settled" && (sourceTerm ?? rumour ?? arbitration))
    yield "a settled node has no sources, rumours or arbiters";
  if (told && !isPassing(told)) yield "only a passing state is followed by a notice";
  if (returnsFrom && !stay) yield "a returning peer is a holder";
  if (!stay) return;
  if (failedAs && failedAs !== stay.term) yield "a verdict ends with the peer's next term";
  yield* ofStay(states, stay);
}

function* ofStay({ entry, phase, now }: States, { met, outcome, progress, confirmation }: Stay): Iterable<string> {
  if (entry !== "joined" && outcome && outcome !== "out") yield "no peer yields to a joining node";
  if ((phase === "entering" || phase === "recovering") && met !== "early") yield "a new term counts all peers in";
  if (met === "late" && outcome) yield "a late peer has no outcome";
  if (progress.is === "unheard" && progress.until > now + UNHEARD_MS) yield "a peer is unheard for at most a second";
  if (confirmation.is === "provisional" && confirmation.until > now + CONFIRMATION_MS)
    yield "a provisional confirmation lasts at most a second";
}
