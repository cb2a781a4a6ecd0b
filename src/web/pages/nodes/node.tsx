import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { runWord } from '../../../state/runs/explanations/run-words.ts';
import { useLiveQuery } from '../../api/live.ts';
import { Loading } from '../../components/loading.tsx';
import { Notice } from '../../components/notice.tsx';
import { FromNow } from '../../components/times.tsx';
import { usePathNames } from '../../components/use-path-names.ts';
import { useTitle } from '../../components/use-title.ts';
import { roughly } from '../../format/duration.ts';
import { locale } from '../../format/formats.ts';
import { jobPath, runPath } from '../../format/job-state.ts';
import { isLive, tagsOf } from '../../format/member.ts';
import { timeOfDay } from '../../format/time-of-day.ts';
import { CordonButton } from './node-table.tsx';

const usually = (usualMs: number | undefined): string => (usualMs === undefined ? '' : `, usually ${roughly(usualMs)}`);
const remark = (note: string | undefined): string => (note === undefined ? '' : ` (${note})`);

/** Answers whether the host of a node can be rebooted now. */
export default function NodePage() {
  const { name: node = '' } = usePathNames();
  useTitle(node);
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/members/{node}/work',
    {},
    { path: { node }, concerns: () => true, restMs: 5_000 },
  );
  const members = useLiveQuery('GET /v1/members', {}, { concerns: ({ topic }) => topic === 'member' });
  const member = members.answer?.body.find(({ Name }) => Name === node);
  const work = answer?.body;
  const renewAll = (): void => {
    renew();
    members.renew();
  };
  return (
    <>
      <div className="head">
        <h1>{node}</h1>
        {member &&
          tagsOf(member).map((tag) => (
            <span key={tag} className="tag">
              {tag}
            </span>
          ))}
        <span className="push" />
        {member && isLive(member) && <CordonButton node={member} onDone={renewAll} look="button" />}
        <Link className="button" href={`/schedule?node=${encodeURIComponent(node)}&frequent=true`}>
          View schedule
        </Link>
      </div>
      {error !== null && (
        <Notice isBad title="Couldn't load the node." action={{ label: 'Try again', run: renew }}>
          {error.message}
        </Notice>
      )}
      {work === undefined ? (
        error === null && <Loading />
      ) : (
        <>
          <p className="panel">
            <strong>{work.answer[0]}</strong> {work.answer.slice(1).join(' ')}
          </p>
          <div className="node-work">
            <div>
              <Section title="Running" list={work.running} pathOf={({ job, execution }) => runPath(job, execution)}>
                {(run) => (
                  <>
                    started <FromNow at={run.started_at} />
                    {usually(run.usual_ms)}
                  </>
                )}
              </Section>
              <Section title="Due within 24 hours" list={work.due}>
                {(run) =>
                  `${timeOfDay(run.at)}${usually(run.usual_ms)}${run.only_here ? ', only here' : ''}${remark(run.note)}${remark(run.again_at && `repeats from ${timeOfDay(run.again_at)}`)}`
                }
              </Section>
            </div>
            <div>
              <Section title="Not done" list={work.owed}>
                {(run) => `${runWord(run.state, run)}, due ${timeOfDay(run.scheduled_at)}`}
              </Section>
              <Section title="Can run nowhere else" list={work.only_here} />
            </div>
          </div>
        </>
      )}
    </>
  );
}

interface SectionProps<Row> {
  readonly title: string;
  readonly list: { readonly total?: number; readonly has_more?: boolean; readonly rows: readonly Row[] };
  readonly pathOf?: (row: Row) => string;
  /** Returns the details of a row. */
  readonly children?: (row: Row) => ReactNode;
}

function Section<Row extends { readonly job: string }>({
  title,
  list: { total = 0, has_more: hasMore, rows },
  pathOf,
  children,
}: SectionProps<Row>) {
  return (
    <section className="panel" aria-label={title}>
      <div className="section-head">
        <h2>{title}</h2>
        {total > 0 && <span className="quiet">{total.toLocaleString(locale)}</span>}
      </div>
      <ul>
        {rows.length === 0 && <li className="quiet">Nothing</li>}
        {[...rows.entries()].map(([place, row]) => (
          <li key={place}>
            <Link className="link" href={pathOf?.(row) ?? jobPath(row.job)}>
              {row.job}
            </Link>
            <span className="quiet">{children?.(row)}</span>
          </li>
        ))}
        {total > rows.length && <li className="quiet">and {(total - rows.length).toLocaleString(locale)} more</li>}
        {hasMore && <li className="quiet">and more in the schedule</li>}
      </ul>
    </section>
  );
}
