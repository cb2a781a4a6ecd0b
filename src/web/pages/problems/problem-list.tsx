import { useRef, useState } from 'react';
import { useSearchParams } from 'wouter';
import type { Problems } from '../../../../dist/api-types.d.ts';
import { locale } from '../../format/formats.ts';
import { problemStates } from '../../format/problem.ts';
import { Acknowledge } from './acknowledge.tsx';
import { useProblemOf } from './count.tsx';
import { type Fate, ProblemItem } from './problem-item.tsx';
import { InUseContext, useInUse, useSteadyList } from './steady-list.ts';
import type { Cause } from './words.ts';

interface Props {
  readonly problems: Problems;
  /** The selected team, or an empty string. */
  readonly owner: string;
  readonly renew: () => Promise<void>;
}

const urgency = Object.keys(problemStates);
const rankOf = ({ state, is_node_down: isNodeDown }: Cause): number => (isNodeDown ? -1 : urgency.indexOf(state));

/** Unlike the order of the server, this one doesn't change when a job fails again. */
const byUrgency = (a: Cause, b: Cause): number =>
  rankOf(a) - rankOf(b) || Date.parse(b.since ?? '') - Date.parse(a.since ?? '') || (a.id < b.id ? -1 : 1);

/**
 * Lists all open problems, with one entry for each cause. Entries don't move while the pointer or the focus is in the
 * list.
 */
export function ProblemList({ problems, owner, renew }: Props) {
  const { causes, open } = problems;
  const list = useRef<HTMLUListElement>(null);
  const [isInUse, listeners] = useInUse(list);
  const [chosen, setChosen] = useState<Cause | null>(null);
  const [parameters, setParameters] = useSearchParams();
  const listed = causes.filter(({ acknowledged }) => acknowledged === null).sort(byUrgency);
  // Notifications link to this page with the parameter `acknowledge=JOB`, which opens the dialog for the problem of
  // that job.
  const linked = useProblemOf(parameters.get('acknowledge') ?? '');
  const acknowledging = chosen ?? linked;
  const close = (): void => {
    setChosen(null);
    if (!parameters.has('acknowledge')) return;
    const others = [...parameters].filter(([name]) => name !== 'acknowledge');
    setParameters(new URLSearchParams(others), { replace: true });
  };
  const entries = useSteadyList(listed, ({ id }) => id, isInUse);
  const known = new Set(causes.map(({ id }) => id));
  const fateOf = ({ id }: Cause): Fate => (known.has(id) ? 'Acknowledged' : 'Resolved');
  const left = open.causes - listed.length;
  if (entries.length === 0)
    return (
      <p className="quiet foot">
        No {causes.length === 0 ? '' : 'open '}problems{problems.nodes.length > 0 && ' with jobs'}
      </p>
    );
  return (
    <InUseContext value={isInUse}>
      <ul className="problems" ref={list} {...listeners}>
        {entries.map(({ value: cause, isGone }) => (
          <ProblemItem
            key={cause.id}
            cause={cause}
            owner={owner}
            fate={isGone ? fateOf(cause) : null}
            acknowledge={() => setChosen(cause)}
            renew={renew}
          />
        ))}
      </ul>
      {left > 0 && <p className="quiet foot">{left.toLocaleString(locale)} older problems are not listed.</p>}
      {acknowledging !== null && <Acknowledge cause={acknowledging} onClose={close} renew={renew} />}
    </InUseContext>
  );
}
