/** Describes a session as a frame for the page. */
import { type Session, type StoryPoint, type Theory, theoryOf } from "@hearsay/experiments/lab/index";
import type { Frame, StoryFrame } from "./protocol.ts";

/** Most points of a measured curve: more would not be visible. */
const mostPoints = 400;

type Story = NonNullable<Session["story"]>;

/** Theories take some milliseconds, and do not change during a story. */
const theories = new WeakMap<Story, { readonly id: number; readonly theory: Theory | undefined }>();
let stories = 0;

export function frameOf(session: Session, messages: Float64Array, withScenario: boolean): Frame {
  const { settings, story, now } = session;
  return {
    now,
    processes: Uint8Array.from({ length: settings.members }, (_, member) => session.process(member)),
    sides: session.sides.slice(),
    stages: story === undefined ? new Uint8Array(settings.members) : story.stages.slice(),
    messages,
    story: story && storyFrame(session, story),
    earlier: session.earlier.map(({ subject, milestones }) => ({ subject, milestones })),
    script: session.script.slice(),
    scenario: withScenario ? session.scenario() : undefined,
  };
}

function storyFrame(session: Session, story: Story): StoryFrame {
  const { subject, startedAt, audience, milestones, points } = story;
  let known = theories.get(story);
  if (known === undefined) {
    const isMasterDead = session.process(0) === 1;
    known = { id: ++stories, theory: theoryOf(session.settings, subject, isMasterDead) };
    theories.set(story, known);
  }
  const { knows, suspects } = points.at(-1)!;
  return {
    ...known,
    subject,
    startedAt,
    audience,
    knows,
    suspects,
    milestones: { ...milestones },
    firstBy: { ...story.firstBy },
    curve: curveOf(points),
  };
}

function curveOf(points: readonly StoryPoint[]): Float64Array {
  const every = Math.ceil(points.length / mostPoints);
  const shown = points.filter((_, i) => i % every === 0 || i === points.length - 1);
  return Float64Array.from(shown.flatMap(({ ms, knows, suspects }) => [ms, knows, suspects]));
}
