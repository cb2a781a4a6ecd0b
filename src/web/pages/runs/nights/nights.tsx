import { useSyncExternalStore } from 'react';
import { Link, useSearchParams } from 'wouter';
import { useLiveQuery } from '../../../api/live.ts';
import { Crumbs } from '../../../components/crumbs.tsx';
import { Icon } from '../../../components/icon.tsx';
import { Notice } from '../../../components/notice.tsx';
import { usePathNames } from '../../../components/use-path-names.ts';
import { useTitle } from '../../../components/use-title.ts';
import { withParameters } from '../../../format/address.ts';
import { countText } from '../../../format/formats.ts';
import { jobPath } from '../../../format/job-state.ts';
import { ChainViews } from '../chain/views.tsx';
import { NightGrid } from './grid.tsx';
import { SelectedStep } from './selected-step.tsx';
import { firstChoice, localWords, type Night, stepIn } from './steps.ts';

/** Fewer nights fit on a phone. */
const nightsPerPage = (): number => (matchMedia('(max-width: 720px)').matches ? 5 : 14);

function watchWidth(onChange: () => void): () => void {
  addEventListener('resize', onChange);
  return () => removeEventListener('resize', onChange);
}

/** Answers which night of a chain is unfinished, and what went into each step. */
export default function NightsPage() {
  const { name = '' } = usePathNames();
  const limit = useSyncExternalStore(watchWidth, nightsPerPage);
  useTitle(`Nights of ${name}`);
  const [parameters, setParameters] = useSearchParams();
  const set = (values: Record<string, string>): void =>
    setParameters((before) => withParameters(before, values), { replace: true });
  const skip = Math.max(0, Number.parseInt(parameters.get('skip') ?? '', 10) || 0);
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/jobs/{job}/nights',
    { skip, limit },
    { path: { job: name }, concerns: ({ topic, job }): boolean => topic !== 'execution' && isLinked(job) },
  );
  // Events that arrive before the jobs are known may concern them too.
  const isLinked = (job: string | undefined): boolean => answer?.body.jobs.some((one) => one.name === job) ?? true;
  if (answer === undefined)
    return (
      error && (
        <Notice isBad isPage title="Couldn't load the nights.">
          {error.message}
        </Notice>
      )
    );
  const { jobs, nights, total } = answer.body;
  const night = nights.find(({ at }) => at === parameters.get('night'));
  const step = night && stepIn(night, parameters.get('step') ?? '');
  const selected = night && step ? { night, step } : firstChoice(nights);
  const select = ({ at }: Night, job: string): void => set({ night: at, step: job });
  const turn = (label: string, icon: 'left' | 'right', to: number | null) => (
    <button
      className="button square"
      type="button"
      aria-label={label}
      disabled={to === null}
      onClick={() => set({ skip: to ? String(to) : '' })}
    >
      <Icon name={icon} />
    </button>
  );
  return (
    <>
      <Crumbs
        above={[
          ['Jobs', '/jobs'],
          [name, jobPath(name)],
        ]}
        here="Nights"
      />
      <div className="job-head">
        <div>
          <h1>
            <span className="one-line">
              Chain of <Link href={jobPath(name)}>{name}</Link>
            </span>
          </h1>
          <p className="quiet">{countText(jobs.length, 'job')}</p>
        </div>
        <span className="push only-wide" />
        <ChainViews job={name} current="nights" />
      </div>
      <div className="columns">
        <section className="card" aria-label="Nights">
          <div className="section-head">
            <h2>{monthsOf(nights) || 'No run of this chain is stored.'}</h2>
            <span className="push" />
            {turn('Earlier nights', 'left', skip + limit < total ? skip + limit : null)}
            {turn('Later nights', 'right', skip > 0 ? Math.max(0, skip - limit) : null)}
          </div>
          {nights.length > 0 && <NightGrid jobs={jobs} nights={nights} selected={selected} select={select} />}
        </section>
        {selected !== undefined && (
          <SelectedStep
            {...selected}
            jobs={jobs}
            // The step stays selected when it is no longer the one that went wrong.
            onAction={() => select(selected.night, selected.step.job)}
            renew={renew}
          />
        )}
      </div>
    </>
  );
}

const monthsOf = (nights: readonly Night[]): string => {
  const months = nights.map((night) => localWords(night.at, { month: 'long', year: 'numeric' }));
  return [...new Set([months[0], months.at(-1)])].join(' to ');
};
