/** Describes a session as a frame for the page. */
import {
  type ListRow,
  Process,
  type Session,
  Stage,
  type StoryPoint,
  type Theory,
  theoryOf,
} from "@hearsay/experiments/lab/index";
import type { Frame, ListFrame, StoryFrame } from "./protocol.ts";

/** Most points of a measured curve: more would not be visible. */
const mostPoints = 400;
/** Largest pool whose dots show versions, and whose lists are visible without scrolling. */
const smallPool = 6;
/** Most rows of a member list that the page shows. */
const mostRows = 100;

type Story = NonNullable<Session["story"]>;

/** Theories take some milliseconds, and do not change during a story. */
const theories = new WeakMap<Story, Theory | undefined>();

export function frameOf(session: Session, messages: Float64Array): Frame {
  const { settings, story, stages, now } = session;
  return {
    now,
    processes: Uint8Array.from({ length: settings.members }, (_, member) => session.process(member)),
    sides: session.sides.slice(),
    stages,
    reputations: story ? undefined : session.reputations,
    values: session.values,
    versions: versionsOf(session),
    messages,
    story: story && storyFrame(session, story, stages),
    earlier: session.earlier.map(({ subject, milestones }) => ({ subject, milestones })),
    script: session.script.slice(),
    scenario: session.scenario(),
  };
}

export function listFrame(session: Session, owner: number): ListFrame | undefined {
  const { lists } = session;
  const { members } = session.settings;
  if (lists === undefined || owner >= members || session.process(owner) === Process.dead) return undefined;
  const rows = Array.from({ length: members }, (_, member) => lists.row(owner, member)).filter(
    ({ status }) => status !== "unknown",
  );
  if (members > smallPool) rows.sort((a, b) => rankOf(a) - rankOf(b));
  return { owner, rows: rows.slice(0, mostRows), length: rows.length };
}

function rankOf({ hasJustChanged, status, before }: ListRow): number {
  if (hasJustChanged) return 0;
  if (status !== "alive") return 1;
  return before === undefined ? 3 : 2;
}

function versionsOf({ lists, story, settings: { members } }: Session): number[] | undefined {
  if (lists === undefined || story?.subject.kind !== "member" || members > smallPool) return undefined;
  const { member } = story.subject;
  return Array.from({ length: members }, (_, observer) => lists.row(observer, member).version);
}

function storyFrame(session: Session, story: Story, stages: Uint8Array): StoryFrame {
  const { subject, startedAt, audience, milestones, points } = story;
  if (!theories.has(story))
    theories.set(story, theoryOf(session.settings, subject, session.process(0) === Process.dead));
  const { knows, suspects } = points.at(-1)!;
  return {
    theory: theories.get(story),
    subject,
    startedAt,
    audience,
    knows,
    suspects,
    forgot: stages.filter((stage) => stage === Stage.forgot).length,
    milestones: { ...milestones },
    cost: story.costAt(session.now),
    firstBy: { ...story.firstBy },
    curve: curveOf(points),
  };
}

function curveOf(points: readonly StoryPoint[]): Float64Array {
  const every = Math.ceil(points.length / mostPoints);
  const shown = points.filter((_, i) => i % every === 0 || i === points.length - 1);
  return Float64Array.from(shown.flatMap(({ ms, knows, suspects }) => [ms, knows, suspects]));
}
