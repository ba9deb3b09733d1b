/** The simulator in a worker thread: one session, driven by the requests of the page. */
import { Goal, hasHearsayNodes, type LabSettings, Session, type TimedAction } from "@hearsay/experiments/lab/index";
import { frameOf, listFrame } from "./frame.ts";
import { MessageLog } from "./message-log.ts";
import type { Frame, Request } from "./protocol.ts";
import { runFor } from "./run-for.ts";

const port = self as unknown as {
  onmessage: ((event: MessageEvent<Request>) => void) | null;
  postMessage(frame: Frame): void;
};

const messages = new MessageLog();
let session: Session | undefined;
let goal: Goal | undefined;
let chosen: number | undefined;

let done = Promise.resolve();
/** One request after another: the first one for a pool of complete nodes has to wait for its code. */
port.onmessage = ({ data }) => {
  // The page learns of a reported error, but not of a rejected promise.
  done = done.then(() => answer(data)).catch((error) => reportError(error));
};

async function answer(data: Request): Promise<void> {
  if (data.type === "start") session = seek(await create(data.settings, data.script), data.script.at(-1)?.at ?? 0);
  if (session === undefined) throw new Error("the first request must be `start`");
  if (data.type === "run") runFor(session, data.ms, data.budgetMs, goal);
  else if (data.type === "start") goal = undefined;
  else if (data.type === "aim") goal = data.moment === undefined ? undefined : new Goal(session, data.moment);
  else if (data.type === "skip") goal?.run(Number.POSITIVE_INFINITY);
  else if (data.type === "act") session.act(data.action);
  else if (data.type === "seek") session = seek(session, data.to);
  else if (data.type === "choose") chosen = data.member;
  const list = chosen === undefined ? undefined : listFrame(session, chosen);
  const frame = frameOf(session, messages.take());
  port.postMessage({ ...frame, list, goal: goal && { isReached: goal.isReached, relay: goal.relay } });
}

async function create(settings: LabSettings, script: readonly TimedAction[]): Promise<Session> {
  if (!hasHearsayNodes(settings)) return new Session(settings, script);
  const { hearsayModel } = await import("@hearsay/experiments/lab/hearsay-model");
  return new Session(settings, script, hearsayModel);
}

/** Time runs in one direction only: an earlier state is computed from the start. */
function seek(from: Session, to: number): Session {
  const next = to < from.now ? from.again() : from;
  next.onMessage = undefined;
  if (to > next.now) next.run(to - next.now);
  next.onMessage = (sender, receiver, content, sentAt, arrivesAt) => {
    messages.add(sender, receiver, content, sentAt, arrivesAt);
    goal?.onMessage(sender, receiver, content);
  };
  return next;
}
