import type { Dice } from './dice.ts';
import type { Deed, JobView, Process } from './history.ts';
import { type Action, agents, isOnAllNodes, type Job, parentsOf, runsElsewhere, type UserAction } from './scenario.ts';
import { dueTimesOf } from './timeline.ts';

/** What a user knows when choosing an action. */
export interface Situation {
  readonly atS: number;
  readonly jobs: readonly Job[];
  /** What the API has said last. */
  readonly views: ReadonlyMap<string, JobView>;
  readonly deeds: readonly Deed[];
  readonly processes: readonly Process[];
}

/** Picks jobs for which an action makes sense. */
class Chooser {
  readonly dice: Dice;
  readonly situation: Situation;
  readonly atS: number;

  constructor(dice: Dice, situation: Situation) {
    this.dice = dice;
    this.situation = situation;
    this.atS = situation.atS;
  }

  get forS(): number {
    return this.dice.pick(6, 15, 40);
  }

  isDuring(type: Action['type'], job?: Job): boolean {
    const isAbout = (deed: Deed): boolean => job === undefined || ('job' in deed && deed.job === job.name);
    return this.situation.deeds.some((deed) => deed.type === type && isAbout(deed) && deed.untilMs > this.atS * 1_000);
  }

  /** Returns the actions for one of the enabled jobs that fit. Empty if there is none. */
  forJob(
    fits: (job: Job, view: JobView) => boolean,
    act: (name: string, job: Job) => Action | readonly Action[],
  ): readonly Action[] {
    const fitting = this.situation.jobs.filter((job) => {
      const view = this.situation.views.get(job.name);
      const isActive = job.disabled === undefined && !this.isDuring('disable', job) && !this.isDuring('delete', job);
      return view !== undefined && isActive && fits(job, view);
    });
    const job = this.dice.any(fitting);
    return job === undefined ? [] : [act(job.name, job)].flat();
  }

  /**
   * Whether this job or one after it has a deadline. Carillon forgets that a due time was owed if a run on its failed nodes
   * fails again, or a rerun of a job that is due after its last run. So these actions aren't chosen for such jobs.
   */
  leadsToDeadline({ name, notify }: Job): boolean {
    const children = this.situation.jobs.filter((job) => parentsOf(job).includes(name));
    return (
      (notify?.done_by ?? notify?.overdue_after) !== undefined || children.some((job) => this.leadsToDeadline(job))
    );
  }

  pause(job: string): Action {
    return {
      atS: this.atS,
      type: 'pause',
      job,
      forS: this.forS,
      onResume: this.dice.pick('skip', 'run-once', 'run-once'),
    };
  }

  /** Returns deliveries that arrive almost at once, or a second apart. */
  deliveries(job: string, firstS: number): readonly Action[] {
    const gapS = this.dice.pick(0.06, 0.06, 1);
    return Array.from({ length: this.dice.pick(1, 3, 5) }, (_, at) => {
      const atS = Number((firstS + at * gapS).toFixed(2));
      return { atS, type: 'deliver', job, order: `h${this.atS}-${at}` };
    });
  }
}

const anyJob = (): boolean => true;
const isStartable = (job: Job): boolean => job.heartbeat === undefined;
const runsOnNodes = (job: Job): boolean => !runsElsewhere(job);
const hasWebhook = (job: Job): boolean => job.trigger !== undefined;
const hasWorkLeft = (_: Job, { notDone }: JobView): boolean => notDone.length > 0;
const hasDueTimes = (job: Job): boolean => dueTimesOf(job.schedule, 0, 90_000).length > 1;

type Choice = readonly [weight: number, choose: (chooser: Chooser, atS: number) => readonly Action[]];

/** For each kind of action: how often it is chosen, and how. */
export const choices: Readonly<Record<Exclude<UserAction['type'], 'addDefaults' | 'editJoin'>, Choice>> = {
  run: [
    4,
    (chooser, atS) =>
      chooser.forJob(isStartable, (job, { params }) => {
        const order = params === undefined ? undefined : chooser.dice.oneIn(2, 'x');
        return { atS, type: 'run', job, ...(order && { order }) };
      }),
  ],
  trial: [1, (chooser, atS) => chooser.forJob(runsOnNodes, (job) => ({ atS, type: 'trial', job }))],
  runOn: [
    2,
    (chooser, atS) =>
      chooser.forJob(runsOnNodes, (job) => ({ atS, type: 'runOn', job, node: chooser.dice.pick(...agents) })),
  ],
  runFailed: [
    6,
    (chooser, atS) =>
      chooser.forJob(
        (job) => {
          const latest = chooser.situation.processes.findLast((one) => one.job === job.name);
          return (
            isOnAllNodes(job) &&
            !chooser.leadsToDeadline(job) &&
            latest?.end === 'failure' &&
            latest.attempt > (job.retries ?? 0)
          );
        },
        (job) => ({ atS, type: 'runFailed', job }),
      ),
  ],
  stop: [
    6,
    (chooser, atS) =>
      chooser.forJob(
        (job) => {
          const latest = chooser.situation.processes.findLast((one) => one.job === job.name);
          const awaitsRetry = latest?.end === 'failure' && latest.attempt <= (job.retries ?? 0);
          return runsOnNodes(job) && (latest?.endMs === Number.POSITIVE_INFINITY || awaitsRetry);
        },
        (job) => ({ atS, type: 'stop', job }),
      ),
  ],
  resume: [
    30,
    (chooser, atS) =>
      chooser.forJob(
        (_, view) => view.isPausedByFailures,
        (job) => ({ atS, type: 'resume', job }),
      ),
  ],
  skip: [1, (chooser, atS) => chooser.forJob(hasDueTimes, (job) => ({ atS, type: 'skip', job }))],
  plan: [
    3,
    (chooser, atS) =>
      chooser.forJob(
        (job) => job.params !== undefined,
        (job) => ({ atS, type: 'plan', job, forS: chooser.forS }),
      ),
  ],
  backfill: [
    2,
    (chooser, atS) =>
      chooser.forJob(
        (job) => isStartable(job) && hasDueTimes(job),
        (job, { schedule = '' }) => {
          const pastMs = dueTimesOf(schedule, 8_000, atS * 1_000);
          const lastDayMs = schedule.startsWith('@') ? [] : dueTimesOf(schedule, -601_000, -580_000);
          return { atS, type: 'backfill', job, dueS: (chooser.dice.any([...pastMs, ...lastDayMs]) ?? 0) / 1_000 };
        },
      ),
  ],
  rerun: [
    6,
    (chooser, atS) =>
      chooser.forJob(
        (job, view) =>
          isStartable(job) &&
          view.notDone.some(({ state }) => state !== 'blocked') &&
          !chooser.situation.jobs.some(
            (one) => one.schedule?.endsWith('after the last run') && chooser.leadsToDeadline(one),
          ),
        (job) => chooser.dice.pick({ atS, type: 'rerun', job }, { atS, type: 'rerun' }),
      ),
  ],
  dismiss: [
    3,
    (chooser, atS) =>
      chooser.forJob(hasWorkLeft, (job) => chooser.dice.pick({ atS, type: 'dismiss', job }, { atS, type: 'dismiss' })),
  ],
  acknowledge: [
    1,
    (chooser, atS) =>
      chooser.forJob(
        (_, view) => view.problems.length > 0,
        () => ({ atS, type: 'acknowledge' }),
      ),
  ],
  pause: [4, (chooser) => chooser.forJob(anyJob, (job) => chooser.pause(job))],
  disable: [2, (chooser, atS) => chooser.forJob(anyJob, (job) => ({ atS, type: 'disable', job, forS: chooser.forS }))],
  rename: [1, (chooser, atS) => chooser.forJob(anyJob, (job) => ({ atS, type: 'rename', job }))],
  edit: [
    3,
    (chooser, atS) =>
      chooser.forJob(anyJob, (job, definition) => {
        const canMove = isStartable(definition) && hasDueTimes(definition);
        const schedule = canMove ? chooser.dice.pick(undefined, '3/15 * * * * *', '@every 12s') : undefined;
        return { atS, type: 'edit', job, ...(schedule && { schedule }) };
      }),
  ],
  delete: [
    2,
    (chooser, atS) =>
      chooser.forJob(
        ({ name, ephemeral }) =>
          ephemeral === undefined && !chooser.situation.jobs.some((other) => parentsOf(other).includes(name)),
        (job) => ({ atS, type: 'delete', job, forS: chooser.dice.pick(1, 6, 15) }),
      ),
  ],
  restore: [
    1,
    ({ situation, dice }, atS) =>
      // A restore would bring back an ephemeral job that has been deleted since the backup.
      situation.jobs.some(({ ephemeral }) => ephemeral) ? [] : [{ atS, type: 'restore', forS: dice.pick(1, 6, 15) }],
  ],
  deliver: [
    20,
    (chooser, atS) =>
      chooser.forJob(
        hasWebhook,
        (job) =>
          chooser.dice.oneIn(3, [chooser.pause(job), ...chooser.deliveries(job, atS + 1)]) ??
          chooser.deliveries(job, atS),
      ),
  ],
  deliverAgain: [
    20,
    ({ situation, dice }, atS) => {
      const earlier = dice.any(situation.deeds.filter((deed) => deed.type === 'deliver'));
      return earlier?.type === 'deliver' ? [{ atS, type: 'deliverAgain', job: earlier.job, order: earlier.order }] : [];
    },
  ],
};

/** Returns the next actions of a user, chosen among those that make sense in this situation. */
export function chooseActions(
  dice: Dice,
  situation: Situation,
  kinds: readonly string[] = Object.keys(choices),
): readonly Action[] {
  const chooser = new Chooser(dice, situation);
  const allowed = Object.entries(choices).filter(([kind]) => kinds.includes(kind));
  const all = allowed.map(([, [weight, choose]]) => [weight, choose(chooser, situation.atS)] as const);
  const possible = all.filter(([, actions]) => actions.length > 0);
  return possible.length === 0 ? [] : dice.weighted(possible);
}
