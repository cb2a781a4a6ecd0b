import type { Received } from '../support/receivers.ts';
import type { History, JobView, Listed, Process } from './history.ts';
import { titleOf } from './messages.ts';
import { addressOf } from './recipients.ts';
import { type ResultJson, resultIn } from './result-rules.ts';
import type { Job } from './scenario.ts';

/** Returns all ways in which one kind of mistake can be added to a correct history. */
type Falsify = (history: History) => readonly History[];

/** Returns the processes of each run that has ended well before the history does. The pings of a heartbeat aren't Carillon's work. */
function runsIn({ processes, endMs }: History): readonly (readonly Process[])[] {
  const runs = [...new Set(processes.map(({ run }) => run))].map((id) => processes.filter(({ run }) => run === id));
  return runs.filter((run) => run.every((one) => one.endMs < endMs - 2_000 && one.node !== ''));
}

/** Removes a run, and the runs that it has started. Otherwise, their inputs would give it away. */
function without(history: History, run: readonly Process[]): History {
  const ids = new Set(run.map(({ id }) => id));
  const runs = new Set(run.map((one) => one.run));
  for (const process of history.processes)
    if (runs.has(process.run) || process.inputs.some((input) => ids.has(input))) {
      ids.add(process.id);
      runs.add(process.run);
    }
  return { ...history, processes: history.processes.filter(({ id }) => !ids.has(id)) };
}

function withCopyOf(history: History, run: readonly Process[]): History {
  const copyOf = (one: Process): Process => ({ ...one, id: `${one.id} again`, run: `${one.run} again` });
  return { ...history, processes: history.processes.flatMap((one) => (run.includes(one) ? [one, copyOf(one)] : one)) };
}

/** Changes what the API says about a job, at all times or only at one. */
const withView = (history: History, job: string, change: (view: JobView) => JobView, onlyMs?: number): History => ({
  ...history,
  views: history.views.map(({ atMs, jobs, ...rest }) => {
    const view = atMs === (onlyMs ?? atMs) ? jobs.get(job) : undefined;
    return { ...rest, atMs, jobs: view === undefined ? jobs : new Map(jobs).set(job, change(view)) };
  }),
});

function withoutEachListedRun(history: History): readonly History[] {
  const keyOf = ({ scheduledMs, order }: Listed): string => `${scheduledMs} ${order}`;
  return history.scenario.jobs.flatMap(({ name }) => {
    const keys = new Set(history.views.flatMap(({ jobs }) => jobs.get(name)?.notDone.map(keyOf) ?? []));
    return [...keys].map((key) =>
      withView(history, name, (view) => ({ ...view, notDone: view.notDone.filter((item) => keyOf(item) !== key) })),
    );
  });
}

/** Changes each webhook about the result of an attempt in turn. */
const withEachResult = (
  history: History,
  change: (result: ResultJson) => Partial<ResultJson> | undefined,
): readonly History[] =>
  history.received.flatMap((message, at) => {
    const result = message.atMs < history.endMs ? resultIn(message) : undefined;
    const changes = result && change(result);
    const text = JSON.stringify({ ...result, ...changes });
    return changes === undefined ? [] : { ...history, received: history.received.with(at, { ...message, text }) };
  });

/** The model doesn't know the runs that later messages are about. */
const judgedMessages = ({ received, endMs }: History): readonly Received[] =>
  received.filter(({ atMs }) => atMs < endMs);

const withoutMessages = (history: History, missing: readonly Received[]): History => ({
  ...history,
  received: history.received.filter((one) => !missing.includes(one)),
});

const isForPeople = ({ scenario }: History, { to }: Received): boolean =>
  scenario.jobs.some((job) => to === addressOf(job, 'email') || to === addressOf(job, 'chat'));

/** Groups the emails and chat messages that tell of the same jobs at the same time. A mistake in a rule affects all of them. */
function copiesForPeople(history: History): readonly (readonly Received[])[] {
  const jobsIn = ({ text }: Received): readonly Job[] =>
    history.scenario.jobs.filter((job) => text.includes(titleOf(job)));
  const groups: Received[][] = [];
  for (const message of judgedMessages(history).filter((one) => isForPeople(history, one))) {
    const isCopy = (other: Received): boolean =>
      message.atMs - other.atMs < 1_000 && jobsIn(other).some((job) => jobsIn(message).includes(job));
    const group = groups.find((copies) => copies.some(isCopy));
    if (group === undefined) groups.push([message]);
    else group.push(message);
  }
  return groups;
}

export const falsifications: Readonly<Record<string, Falsify>> = {
  // The list of work that wasn't done would give a failed run away.
  'a run vanishes': (history) =>
    runsIn(history)
      .filter((run) => run.every(({ end }) => end === 'success' || end === 'idle'))
      .map((run) => without(history, run)),
  'a run is doubled': (history) => runsIn(history).map((run) => withCopyOf(history, run)),
  'a red job is green': (history) =>
    history.views.flatMap(({ atMs, jobs }) =>
      [...jobs].flatMap(([job, { isFailing }]) =>
        isFailing ? withView(history, job, (view) => ({ ...view, isFailing: false }), atMs) : [],
      ),
    ),
  'a message to a program is missing': (history) =>
    judgedMessages(history)
      .filter((message) => !isForPeople(history, message))
      .map((message) => withoutMessages(history, [message])),
  'all copies of a message to people are missing': (history) =>
    copiesForPeople(history).map((copies) => withoutMessages(history, copies)),
  'a message to people is sent three times': (history) =>
    copiesForPeople(history).map((copies) => ({
      ...history,
      received: history.received.flatMap((one) => (copies.includes(one) ? [one, one, one] : one)),
    })),
  'a listed run is missing': withoutEachListedRun,
  'a result is inverted': (history) =>
    withEachResult(history, ({ success }) => ({ success: !success, outcome: success ? 'failed' : 'success' })),
  'an output is missing': (history) => withEachResult(history, ({ output }) => (output ? { output: '' } : undefined)),
};
