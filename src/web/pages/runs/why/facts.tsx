import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { shortSchedule } from '../../../../schedule/foreign-schedules.ts';
import { StateIcon } from '../../../components/state.tsx';
import { activityPath } from '../../../format/job-state.ts';
import { specWords } from '../../../format/schedule.ts';
import type { StateName } from '../../../format/states.ts';
import { briefTime } from './local-time.ts';
import { type Explanation, outcomeStates, pathOf, stateOfAnswer } from './outcomes.ts';

type Fact = Explanation['facts'][number];

const kinds: Readonly<Record<Fact['kind'], string>> = {
  deleted: 'Deletion',
  definition: 'Definition',
  disabled: 'Disabled',
  period: 'Start and end',
  calendar: 'Calendar',
  clock_change: 'Clock change',
  pause: 'Pause',
  overlap: 'Overlap rule',
  limit: 'Limit',
  nodes: 'Nodes',
  leader: 'Leader',
  parent: 'Parent job',
  request: 'Request',
  run: 'Run',
  previous: 'Previous run',
  next: 'Next run',
};

/** Lists the facts that led to the answer. The decisive one is highlighted. */
export function Facts({ explanation }: { readonly explanation: Explanation }) {
  const { at, outcome, decided_by: decidedBy, facts } = explanation;
  const lastRun = facts.findLast(({ kind }) => kind === 'run');
  // If one parent has failed, another one that has succeeded keeps its own mark.
  const isGoodParent = (fact: Fact): boolean => fact.kind === 'parent' && fact.outcome === 'succeeded';
  const hasBadParent = facts.some((fact) => fact.kind === 'parent' && !isGoodParent(fact));
  const isBystander = (fact: Fact): boolean => hasBadParent && isGoodParent(fact);
  return (
    <ol className="facts-in-order">
      {facts.map((fact) => {
        // There is one fact for the start of a run, and another one for its end. Only the end is decisive.
        const isDecisive = fact.kind === decidedBy && (fact.kind !== 'run' || fact === lastRun) && !isBystander(fact);
        return (
          <li key={`${fact.kind} ${fact.at} ${fact.text}`} className={isDecisive ? `decisive ${outcome}` : undefined}>
            <time>{fact.at !== null && briefTime(fact.at, at)}</time>
            <StateIcon state={isDecisive ? stateOfAnswer(explanation) : stateOf(fact, at)} />
            <b>{kinds[fact.kind]}</b>
            <p>{textOf(explanation, fact)}</p>
          </li>
        );
      })}
    </ol>
  );
}

/** Kinds of facts that are neither about a run nor about a condition that was met. They have a neutral icon. */
const neutral: readonly Fact['kind'][] = ['deleted', 'disabled', 'clock_change', 'leader'];

/** Returns the state whose icon represents the fact: the result of a run, or a tick for a condition that was met. */
function stateOf({ kind, at, outcome }: Fact, askedAt: string): StateName {
  if (outcome !== undefined) return outcomeStates[outcome];
  // If a pause was active, the fact contains the time at which the pause started. If there was none, the fact contains
  // the time that the user asked about.
  if (kind === 'pause' && at !== askedAt) return 'paused';
  return at === null || neutral.includes(kind) ? 'fresh' : 'succeeded';
}

function textOf({ job }: Explanation, fact: Fact): ReactNode {
  const { kind, text, at, run, definition } = fact;
  if (definition !== undefined) {
    const { schedule, timezone, created, by } = definition;
    const words = specWords(schedule) ?? shortSchedule(schedule);
    return (
      <>
        {definition.has_parents ? 'Runs after other jobs' : `${words || 'No schedule'}, ${timezone}`}.{' '}
        <Link className="link" href={activityPath(job)}>
          {by === '' ? 'History' : `${created ? 'Created' : 'Changed'} by ${by}`}
        </Link>
      </>
    );
  }
  const isAboutRun = run !== undefined || kind === 'previous' || kind === 'next';
  if (!isAboutRun || at === null) return text;
  return (
    <Link className="link" href={pathOf(job, fact)}>
      {text}
    </Link>
  );
}
