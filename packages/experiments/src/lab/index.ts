/** The lab's pools for the page in a browser. Pure, and without the simulator's other parts, so that a small bundle has them. */
export { hasAction, type LabAction } from "./action.ts";
export { Goal, type Moment, type Relay } from "./goal.ts";
export type { ListEntry, ListRow } from "./member-lists.ts";
export { Content, Process } from "./model.ts";
export { Session, type TimedAction } from "./session.ts";
export {
  defaultSettings,
  hasHearsayNodes,
  isEpidemic,
  type LabMode,
  type LabSettings,
  mostHearsayNodes,
} from "./settings.ts";
export { type Cost, endOf, isDeath, type Milestones, Stage, type StoryPoint, type Subject } from "./story.ts";
export { type Theory, theoryOf } from "./theory.ts";
