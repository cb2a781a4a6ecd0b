import { BOOT_MS, type Printed } from '../harness/cluster.ts';
import { timeText } from '../harness/starts.ts';
import * as sentences from './sentences.ts';
import { isScheduled, type Kind, type Stage } from './stage.ts';
import { type Fate, type Phase, times } from './terms.ts';

export interface Action {
  /** What becomes of a part in each state, for all kinds of work. A part that is done always stays done. */
  readonly expects: Readonly<Record<Phase, Fate>>;
  /** Whether running attempts are ended. */
  readonly interrupts?: true;
  /** Whether nothing can accept requests for the job until the action is undone. */
  readonly removesJob?: true;
  readonly movesByMs?: number;
  /** The only part that the action names. All others must be unaffected. */
  readonly onlyPart?: string;
  /** Further keys of the job. */
  readonly keys?: object;
  /** Limits a variant of another row to the cells in which its option has a meaning. */
  readonly onlyIf?: (kind: Kind, phase: Phase) => boolean;
  readonly act: Command;
  readonly undo?: Command;
  readonly says: sentences.Check;
}

type Command = (stage: Stage) => Promise<Printed>;

const command =
  (line: string): Command =>
  ({ cluster }) =>
    cluster.cli(line);

const scheduledJob = ({ kind }: Stage): string => (kind.hasParent ? 'parent' : 'work');
const skip: Command = (stage) => stage.cluster.cli(`jobs skip ${scheduledJob(stage)}`);
const isNextDueTime = (kind: Kind, phase: Phase): boolean => isScheduled(kind) && phase === 'upcoming';

export const unaffected = {
  upcoming: 'done',
  waiting: 'done',
  running: 'done',
  sleeping: 'done',
  'not done': 'listed',
} as const;
const stopped = { ...unaffected, waiting: 'dropped', running: 'dropped', sleeping: 'listed' } as const;
const paused = { ...unaffected, upcoming: 'held', waiting: 'held' } as const;
const repeated = { ...unaffected, 'not done': 'done' } as const;

/** The other planned runs of the job have the same time. */
const ofOneKey = (...phases: readonly Phase[]) => ({
  onlyPart: 'customer-1',
  onlyIf: ({ isPlanned, isRepeated }: Kind, phase: Phase) =>
    isPlanned === true && !isRepeated && phases.includes(phase),
});

const rows = {
  stop: {
    expects: stopped,
    interrupts: true,
    act: async ({ cluster }) => {
      const printed = await cluster.cli('stop work --wait');
      const needsAll = printed.exitCode !== 0 && printed.text.includes('--all');
      return needsAll ? await cluster.cli('stop work --all --wait') : printed;
    },
    says: sentences.ofStop,
  },
  'stop --waiting': {
    expects: stopped,
    interrupts: true,
    act: command('stop work --all --waiting --wait'),
    says: sentences.ofStop,
  },
  'stop --waiting during a pause': {
    expects: { ...stopped, upcoming: 'dropped' },
    onlyIf: (_, phase) => phase === 'upcoming',
    act: command('pause work --until 1h'),
    undo: async ({ cluster }) => {
      await cluster.must('stop work --all --waiting --wait');
      return await cluster.cli('resume work');
    },
    says: sentences.ofPause,
  },
  pause: {
    expects: paused,
    act: command('pause work --until 1h'),
    undo: command('resume work'),
    says: sentences.ofPause,
  },
  'pause --no-hold-planned': {
    expects: paused,
    onlyIf: ({ keys }) => keys.schedule === '@manually' && keys.tags === undefined,
    act: command('pause work --until 1h --no-hold-planned'),
    undo: command('resume work'),
    says: sentences.ofPause,
  },
  'pause --on-resume skip': {
    expects: { ...unaffected, upcoming: 'dropped', waiting: 'dropped' },
    act: command('pause work --until 1h --hold-planned --on-resume skip'),
    undo: command('resume work'),
    says: sentences.ofPause,
  },
  'resume after failures': {
    expects: unaffected,
    keys: { pause_after_failures: 1 },
    onlyIf: ({ runsElsewhere }, phase) => phase === 'not done' && runsElsewhere !== true,
    act: command('resume work'),
    says: sentences.containing('Resumed work'),
  },
  skip: {
    expects: { ...unaffected, upcoming: 'dropped' },
    onlyIf: isNextDueTime,
    act: skip,
    says: sentences.containing(timeText(times.upcomingMs).replace('.000', '')),
  },
  'skip and resume': {
    expects: unaffected,
    onlyIf: isNextDueTime,
    act: async (stage) => {
      await skip(stage);
      return await stage.cluster.cli(`resume ${scheduledJob(stage)}`);
    },
    says: sentences.containing('Resumed'),
  },
  'skip the run after a pause': {
    expects: { ...unaffected, upcoming: 'dropped' },
    onlyIf: isNextDueTime,
    act: command('pause work --until 1h'),
    undo: async ({ cluster }) => {
      await cluster.request('DELETE', '/v1/jobs/work/run-after-pause');
      return await cluster.cli('resume work');
    },
    says: sentences.ofPause,
  },
  disable: {
    expects: { ...unaffected, upcoming: 'dropped', waiting: 'dropped', sleeping: 'listed' },
    act: command('jobs disable work'),
    undo: command('jobs enable work'),
    says: sentences.ofDisable,
  },
  repeat: {
    expects: repeated,
    act: command('rerun --not-done --job work --run --wait'),
    says: sentences.ofRerun,
  },
  'repeat on failed nodes': {
    expects: repeated,
    onlyIf: ({ keys }) => keys.tags !== undefined,
    act: command('rerun work --failed-nodes --run --wait --yes'),
    says: sentences.ofFailedNodes,
  },
  dismiss: {
    expects: { ...unaffected, 'not done': 'dropped' },
    act: command('jobs dismiss --job work --yes'),
    says: sentences.ofDismiss,
  },
  'dismiss one key': {
    ...ofOneKey('not done'),
    expects: { ...unaffected, 'not done': 'dropped' },
    act: command('jobs dismiss --job work --key customer-1 --yes'),
    says: sentences.ofDismiss,
  },
  'repeat one key': {
    ...ofOneKey('not done'),
    expects: repeated,
    act: command('rerun work --key customer-1 --run --wait'),
    says: sentences.ofRerun,
  },
  'cancel one key': {
    ...ofOneKey('upcoming', 'waiting', 'sleeping', 'not done'),
    expects: { upcoming: 'dropped', waiting: 'dropped', running: 'done', sleeping: 'dropped', 'not done': 'dropped' },
    act: command('jobs planned work --cancel customer-1'),
    says: sentences.containing('Cancelled'),
  },
  edit: {
    expects: unaffected,
    act: ({ cluster, kind, definition }) =>
      cluster.apply({ ...definition, owner: 'billing', command: kind.runsElsewhere ? undefined : 'edited' }),
    says: sentences.ofEdit,
  },
  move: {
    expects: unaffected,
    movesByMs: 60_000,
    act: (stage) => stage.cluster.cli(`jobs move ${scheduledJob(stage)} --by 1m --yes`),
    says: sentences.ofMove,
  },
  rename: {
    expects: unaffected,
    act: async (stage) => {
      const printed = await stage.cluster.cli('jobs rename work renamed');
      if (printed.exitCode === 0) stage.job = 'renamed';
      return printed;
    },
    says: sentences.ofRename,
  },
  delete: {
    expects: { ...unaffected, upcoming: 'dropped', waiting: 'listed', sleeping: 'listed' },
    removesJob: true,
    act: command('jobs delete work'),
    undo: command('jobs undo work'),
    says: sentences.containing('Deleted work'),
  },
  restore: {
    expects: { upcoming: 'listed', waiting: 'listed', running: 'listed', sleeping: 'listed', 'not done': 'listed' },
    interrupts: true,
    removesJob: true,
    act: async ({ cluster }) => {
      const backup = await cluster.must('backup -o -');
      const restore = await cluster.restoreIntoNewCluster(backup.bytes, times.undoMs - times.actionMs - BOOT_MS);
      return { ...restore, text: backup.text + restore.text };
    },
    says: sentences.ofRestore,
  },
} satisfies Record<string, Action>;

export type ActionName = keyof typeof rows;

/** The rows of the table. */
export const actions: Readonly<Record<ActionName, Action>> = rows;
