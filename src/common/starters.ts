import { assertNever } from './assert.ts';

/** Runs store these codes, so they must never change. */
export const starterKinds = [
  'request',
  'plan',
  'rerun',
  'backfill',
  'pause',
  'parents',
  'failed_nodes',
  'one_node',
  'ping',
  'late_ping',
  'webhook',
  'done',
] as const;

/** What started a run that wasn't scheduled. Servers and browsers describe it, each in their own time zone. */
export interface Starter {
  readonly how: (typeof starterKinds)[number];
  /** Undefined if the user is unknown. */
  readonly who?: string | undefined;
  readonly parents?: readonly string[] | undefined;
  /** What was different from the job. */
  readonly differs?: 'command' | 'environment' | undefined;
}

/** Returns words such as `by ann` or `rerun of 02:00 by ben`. `dueTime` formats the due time of the run. */
export function describeStarter(starter: Starter, dueTime: () => string): string {
  return `${describeKind(starter, dueTime)}${starter.differs === undefined ? '' : ` (different ${starter.differs})`}`;
}

function describeKind({ how, who, parents }: Starter, dueTime: () => string): string {
  const by = who === undefined ? '' : ` by ${who}`;
  switch (how) {
    case 'request':
      return who === undefined ? 'manually' : `by ${who}`;
    case 'plan':
      return `planned${by}`;
    case 'rerun':
    case 'backfill':
      return `${how} of ${dueTime()}${by}`;
    case 'done':
      return `marked as done${by}`;
    case 'pause':
      return 'after the pause';
    case 'failed_nodes':
      return `rerun on failed nodes${by}`;
    case 'one_node':
      return `on one node${by}`;
    case 'parents':
      return `by ${parents?.join(' and ') ?? 'its parent'}`;
    case 'ping':
    case 'webhook':
      return `by a ${how}`;
    case 'late_ping':
      return `by a late ping for ${dueTime()}`;
    default:
      return assertNever(how);
  }
}

/** Whether the words of `describeStarter` can follow "Started". The others name a kind of run. */
export const isAdverbial = ({ how }: Starter): boolean =>
  !['plan', 'rerun', 'backfill', 'failed_nodes', 'done'].includes(how);

/** Names the run, so that a sentence can begin with it: `manual run`, `run after the pause` or `rerun of 02:00`. */
export function nameRun(starter: Starter, dueTime: () => string): string {
  const { how, who, differs } = starter;
  if (how === 'request' && who === undefined && differs === undefined) return 'manual run';
  const words = describeStarter(starter, dueTime);
  return isAdverbial(starter) || how === 'plan' || how === 'done' ? `run ${words}` : words;
}
