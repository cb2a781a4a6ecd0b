import { useRef, useState } from 'react';
import { Link, useSearchParams } from 'wouter';
import type { Attention, AttentionRow } from '../../../../dist/api-types.d.ts';
import { allows } from '../../api/offers.ts';
import { Icon } from '../../components/icon.tsx';
import { Nothing } from '../../components/nothing.tsx';
import { countText, locale } from '../../format/formats.ts';
import { RerunButton, useAskedFor } from '../reruns/not-done.tsx';
import { Acknowledge } from './acknowledge.tsx';
import { useProblemOf } from './count.tsx';
import { type Fate, ProblemItem } from './problem-item.tsx';
import { type Entry, InUseContext, useInUse, useSteadyList } from './steady-list.ts';
import type { Cause } from './words.ts';
import { WorkMenu } from './work-menu.tsx';

interface Props {
  readonly attention: Attention;
  /** The selected team, or an empty string. */
  readonly owner: string;
  /** Whether there are problems that affect no job. */
  readonly hasOthers: boolean;
  readonly renew: () => Promise<void>;
  /** Loads more rows. Null if the server lists no more. */
  readonly showMore: (() => void) | null;
}

/** The job that a row of several names can change, so it isn't part of the key. */
const keyOf = ({ group, cause, job }: AttentionRow): string =>
  [group, cause?.id, cause !== undefined && cause.job_count > 1 ? '' : job].join(' ');

/** Says where the job of a row is that has left its place. */
function fateOf(gone: AttentionRow, { rows, groups }: Attention): Fate {
  const isShared = gone.cause !== undefined && gone.cause.job_count > 1;
  const hasSameCause = ({ cause }: AttentionRow): boolean => cause !== undefined && cause.id === gone.cause?.id;
  const successor = rows.find((row) =>
    isShared ? hasSameCause(row) : (row.cause?.jobs ?? [row.job]).includes(gone.job),
  );
  // The job may be in a row that the response leaves out.
  const hasAllRows = Object.values(groups).reduce((sum, group) => sum + group.rows, 0) === rows.length;
  if (successor === undefined) return hasAllRows ? 'Resolved' : 'Moved';
  return successor.group === 'acknowledged' && gone.group !== 'acknowledged' ? 'Acknowledged' : 'Moved';
}

/** Notifications link to the page with the parameter `acknowledge=JOB`, which opens the dialog for that job's problem. */
function useAcknowledging() {
  const [chosen, choose] = useState<Cause | null>(null);
  const [parameters, setParameters] = useSearchParams();
  const linked = useProblemOf(parameters.get('acknowledge') ?? '');
  const close = (): void => {
    choose(null);
    if (!parameters.has('acknowledge')) return;
    const others = [...parameters].filter(([name]) => name !== 'acknowledge');
    setParameters(new URLSearchParams(others), { replace: true });
  };
  return { cause: chosen ?? linked, choose, close };
}

/**
 * Lists the jobs with a problem or with runs that are not done. The rows add up to the number in the heading, and don't
 * move while the pointer or the focus is in the list.
 */
export function ProblemList({ attention, owner, hasOthers, renew, showMore }: Props) {
  const { groups, rows } = attention;
  const list = useRef<HTMLDivElement>(null);
  const [isInUse, listeners] = useInUse(list);
  const acknowledging = useAcknowledging();
  const [showsEarlier, setShowsEarlier] = useState(location.hash === '#earlier');
  const entries = useSteadyList(rows, keyOf, isInUse);
  const entriesOf = (group: AttentionRow['group']) => entries.filter(({ value }) => value.group === group);
  const item = ({ value: row, isGone }: Entry<AttentionRow>) => (
    <ProblemItem
      key={keyOf(row)}
      row={row}
      owner={owner}
      fate={isGone ? fateOf(row, attention) : null}
      acknowledge={acknowledging.choose}
      renew={renew}
    />
  );
  const rowsOf = (group: AttentionRow['group']) => (
    <>
      <ul className="needs">{entriesOf(group).map(item)}</ul>
      <Unlisted count={groups[group].rows - rows.filter((row) => row.group === group).length} showMore={showMore} />
    </>
  );
  return (
    <InUseContext value={isInUse}>
      <section className="card flush" id="not-done" aria-label="Not done">
        {entries.length > 0 && <Head attention={attention} owner={owner} />}
        <div ref={list} {...listeners}>
          <section aria-label="Open problems">
            {entries.length === 0 ? (
              <Nothing
                icon="succeeded"
                title={hasOthers ? 'No problems with jobs' : 'No problems'}
                action={
                  <Link className="button" href="/runs">
                    View runs
                  </Link>
                }
              >
                Jobs appear here if they fail, miss a run or can't start.
              </Nothing>
            ) : (
              <p className="band">
                Needs attention <span className="quiet">{countText(groups.open.jobs, 'job')}</span>
              </p>
            )}
            {rowsOf('open')}
          </section>
          {entriesOf('acknowledged').length > 0 && (
            <section aria-label="Acknowledged">
              <p className="band">
                Acknowledged <span className="quiet">{countText(groups.acknowledged.jobs, 'job')}</span>
              </p>
              {rowsOf('acknowledged')}
            </section>
          )}
          {entriesOf('earlier').length > 0 && (
            <section id="earlier" aria-label="Earlier runs">
              <p className="band">
                <button
                  className="opener"
                  type="button"
                  aria-expanded={showsEarlier}
                  onClick={() => setShowsEarlier(!showsEarlier)}
                >
                  Earlier runs{' '}
                  <span className="quiet">{countText(groups.earlier.jobs, 'job')} with a later success</span>{' '}
                  <span className="badge">{groups.earlier.runs.toLocaleString(locale)} not done</span>
                  <Icon name="right" />
                </button>
              </p>
              {showsEarlier && rowsOf('earlier')}
              {showsEarlier && (
                <p className="card-foot">
                  If a later run makes earlier ones unnecessary, say so in the job's settings.
                </p>
              )}
            </section>
          )}
        </div>
      </section>
      {acknowledging.cause !== null && (
        <Acknowledge cause={acknowledging.cause} onClose={acknowledging.close} renew={renew} />
      )}
    </InUseContext>
  );
}

function Head({ attention, owner }: Pick<Props, 'attention' | 'owner'>) {
  const { runs } = attention;
  const all = useAskedFor({ owner });
  const acknowledged = attention.rows.flatMap(({ group, jobs = [] }) => (group === 'acknowledged' ? jobs : []));
  return (
    <div className="section-head">
      <h2>{countText(runs, 'run')} not done</h2>
      <span className="push" />
      {allows(attention, 'rerun') && (
        <RerunButton asked={{ ...all, acknowledged }} className="button main">
          <Icon name="repaired" />
          Rerun all…
        </RerunButton>
      )}
      <WorkMenu about={countText(runs, 'run')} of={attention} asked={all} count={runs} />
    </div>
  );
}

const Unlisted = ({ count, showMore }: Pick<Props, 'showMore'> & { readonly count: number }) =>
  count > 0 && (
    <p className="card-foot">
      Not listed: {countText(count, 'older row')}.
      {showMore !== null && (
        <button className="row-button link" type="button" onClick={showMore}>
          Show more
        </button>
      )}
    </p>
  );
