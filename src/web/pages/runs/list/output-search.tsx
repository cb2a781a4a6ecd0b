import { type FormEvent, useState } from 'react';
import { Link } from 'wouter';
import { describeDeletedOutputs } from '../../../../state/runs/explanations/incomplete-periods.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Icon } from '../../../components/icon.tsx';
import { Loading } from '../../../components/loading.tsx';
import { Notice } from '../../../components/notice.tsx';
import { State } from '../../../components/state.tsx';
import type { Period } from '../../../components/time-axis.tsx';
import { countText, locale } from '../../../format/formats.ts';
import { runPath } from '../../../format/job-state.ts';
import { minuteWords, whenWords } from '../../../format/time-of-day.ts';
import type { Scope } from './view.ts';

interface FieldProps {
  /** The text that is currently searched for. */
  readonly text: string;
  readonly find: (text: string) => void;
}

/** Starts a search when the user presses Enter, because each search may take some seconds. */
export function SearchField({ text, find }: FieldProps) {
  const [typed, setTyped] = useState(text);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    find(typed);
  };
  return (
    <form className="search" onSubmit={submit}>
      <Icon name="search" />
      <input
        className="input"
        type="search"
        placeholder="Search outputs"
        aria-label="Search outputs"
        value={typed}
        onChange={({ target }) => {
          setTyped(target.value);
          if (target.value === '') find('');
        }}
      />
      {typed === '' && <kbd className="only-wide">/</kbd>}
    </form>
  );
}

interface Props {
  readonly text: string;
  readonly period: Period;
  readonly scope: Scope;
}

/** The runs whose output contains a text, newest first. */
export function FoundOutputs({ text, period, scope }: Props) {
  const to = new Date(period.toMs).toISOString();
  /**
   * The results are loaded in parts, starting with the latest runs. For each part, this list contains the time at which
   * its period ends.
   */
  const [parts, setParts] = useState<readonly string[]>([to]);
  return (
    <section className="card" id="outputs" aria-labelledby="outputs-title">
      <div className="section-head">
        <h2 id="outputs-title">Outputs with “{text}”</h2>
      </div>
      {parts.map((before, at) => (
        <Part
          key={before}
          text={text}
          from={new Date(period.fromMs).toISOString()}
          before={before}
          scope={scope}
          {...(at === parts.length - 1 ? { searchOn: (reached) => setParts([...parts, reached]) } : {})}
        />
      ))}
    </section>
  );
}

interface PartProps {
  readonly text: string;
  readonly from: string;
  readonly before: string;
  readonly scope: Scope;
  /** Continues the search with earlier outputs. Undefined if their results are already displayed. */
  readonly searchOn?: (reached: string) => void;
}

function Part({ text, from, before, scope, searchOn }: PartProps) {
  const { answer, error, renew } = useLiveQuery(
    'GET /v1/executions/matches',
    { text, from, before, ...scope },
    { concerns: () => false },
  );
  if (answer === undefined && error !== null)
    return (
      <Notice isBad title="Couldn't search the outputs." action={{ label: 'Try again', run: renew }}>
        {error.message}
      </Notice>
    );
  if (answer === undefined) return <Loading />;
  const { matches, searched, reached, incomplete_jobs: incomplete } = answer.body;
  const end = reached === null ? '' : ` back to ${minuteWords(reached)}`;
  return (
    <>
      <ul>
        {matches.map(({ job, owner, execution, started_at: at, state, lines, line, text: found }) => (
          <li className="item" key={execution} data-row>
            <State state={state} iconOnly />
            <div>
              <h3>
                <Link href={`${runPath(job, execution)}?${new URLSearchParams({ find: text })}#L${line}`}>{job}</Link>
              </h3>
              <p>
                {whenWords(Math.floor(Date.parse(at) / 1_000) * 1_000)}
                {owner !== '' && ` · ${owner}`} · line {line.toLocaleString(locale)}
                {lines > 1 && ` and ${countText(lines - 1, 'more line')}`}
              </p>
              <code>{found}</code>
            </div>
          </li>
        ))}
      </ul>
      {searchOn !== undefined && incomplete.length > 0 && (
        <Notice title="Incomplete:">{describeDeletedOutputs(incomplete)}.</Notice>
      )}
      {searchOn !== undefined && (
        <p className="quiet foot inline-foot">
          {matches.length === 0 && 'No matches. '}
          Searched {countText(searched, 'output')}
          {end}. Of long outputs, only the stored end is searched.
          {reached !== null && (
            <button className="button" type="button" onClick={() => searchOn(reached)}>
              Search earlier runs
            </button>
          )}
        </p>
      )}
    </>
  );
}
