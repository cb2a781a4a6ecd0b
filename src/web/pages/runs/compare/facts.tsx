import type { ReactNode } from 'react';
import { useLocation, useSearchParams } from 'wouter';
import type { Comparison, RecentExecution } from '../../../../../dist/api-types.d.ts';
import { flatValues } from '../../../../encoding/json-object.ts';
import { useLiveQuery } from '../../../api/live.ts';
import { Select } from '../../../components/dialog-parts.tsx';
import { Diff, readableChange, type Setting, settingsTitle } from '../../../components/diff.tsx';
import { State } from '../../../components/state.tsx';
import { countText } from '../../../format/formats.ts';
import { runPath } from '../../../format/job-state.ts';
import { endWords } from '../../../format/problem.ts';
import { runState, shownRun } from '../../../format/shown-run.ts';
import { whenWords } from '../../../format/time-of-day.ts';
import { triggerWords } from '../../../format/trigger.ts';
import { isAttempt } from '../../jobs/job/runs.tsx';
import { different } from './different.ts';

interface Fact {
  readonly label: string;
  readonly of: (run: RecentExecution) => string;
}

function resultWords(run: RecentExecution): string {
  if (run.state === 'running') return 'Running';
  return run.state === 'succeeded' ? 'Exit code 0' : endWords(run);
}

function optionWords({ input }: RecentExecution): string {
  if (input === undefined) return 'none';
  const pairs = flatValues(input).map(([key, value]) => `${key.replace(/^params\./, '')}=${value}`);
  return pairs.join(', ');
}

const facts: readonly Fact[] = [
  { label: 'Result', of: resultWords },
  { label: 'Node', of: ({ node_name: node }) => node },
  { label: 'Trigger', of: triggerWords },
  { label: 'Attempt', of: ({ attempt }) => String(attempt) },
  { label: 'Run options', of: optionWords },
];

/** If more settings than this have changed, they are combined into a single row. */
const settingRows = 4;

/** Shows a row for each difference. Everything that is the same is listed in a single line. */
export function Facts({ comparison: { good, run, settings, output } }: { readonly comparison: Comparison }) {
  const both = [good, run] as const;
  const lengthOf = (one: typeof run): number => shownRun(one).tookMs ?? 0;
  const longestMs = Math.max(1, ...both.map(lengthOf));
  const differing = facts.filter(({ of }) => of(good) !== of(run));
  const equal = facts
    .filter(({ of }) => of(good) === of(run))
    .map(({ label, of }) => `${label.toLowerCase()}: ${of(run)}`);
  if (settings.length === 0) equal.push('job definition');
  const lines = [linesOf(output, 'good'), linesOf(output, 'run')] as const;
  return (
    <section className="card">
      <table className="versus">
        <thead>
          <tr>
            <td />
            {both.map((one) => (
              <th key={one.id} scope="col">
                <State state={shownRun(one).state} />
                <Choice run={one} isLeft={one === good} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          <Row label="Duration">
            {both.map((one) => (
              <td key={one.id}>
                <span className="took">
                  <svg style={{ width: `${(50 * lengthOf(one)) / longestMs}%` }} aria-hidden="true">
                    <rect className={`bar-${runState(one)}`} width="100%" height="8" rx="2" />
                  </svg>
                  {one.state === 'running' ? 'running' : shownRun(one).took}
                </span>
              </td>
            ))}
          </Row>
          {differing.map(({ label, of }) => (
            <Row key={label} label={label}>
              <td>{of(good)}</td>
              <td>{of(run)}</td>
            </Row>
          ))}
          {settings.slice(0, settingRows).map((setting) => (
            <SettingRow key={setting.key} setting={setting} />
          ))}
          {settings.length > settingRows && (
            <Row label="More settings">
              <td colSpan={2}>
                <Diff settings={settings.slice(settingRows)} />
              </td>
            </Row>
          )}
          {lines[0] !== lines[1] && (
            <Row label="Output">
              {lines.map((count, side) => (
                <td key={both[side]?.id}>{countText(count, 'line')}</td>
              ))}
            </Row>
          )}
          <Row label="Identical">
            <td colSpan={2} className="quiet">
              {equal.join(', ')}
            </td>
          </Row>
        </tbody>
      </table>
    </section>
  );
}

/**
 * Returns the total number of lines of an output, from the line numbers that are shown and the number of hidden lines.
 */
function linesOf(output: Comparison['output'], side: 'good' | 'run'): number {
  const place = side === 'good' ? 0 : 1;
  return output.reduce((count, { [side]: line, hidden }) => line?.line ?? count + (hidden?.[place] ?? 0), 0);
}

const Row = ({ label, title, children }: { label: string; title?: string; children: ReactNode }) => (
  <tr>
    <th scope="row" title={title}>
      {label}
    </th>
    {children}
  </tr>
);

function SettingRow({ setting }: { readonly setting: Setting }) {
  const { key, before, after } = readableChange(setting);
  if (before === after) {
    return (
      <Row label={settingsTitle([setting])} title={key}>
        <td colSpan={2} className="quiet">
          changed, value hidden
        </td>
      </Row>
    );
  }
  return (
    <Row label={settingsTitle([setting])} title={key}>
      {[
        [before, after, 'was'],
        [after, before, 'is'],
      ].map(([text = null, other = null, look]) => (
        <td key={look}>
          {text === null ? <span className="quiet">not set</span> : <Value text={text} other={other} look={look} />}
        </td>
      ))}
    </Row>
  );
}

function Value({ text, other, look }: { text: string; other: string | null; look: string | null | undefined }) {
  const [start, length] = different(text, other ?? '');
  return (
    <span className={`code ${look}`}>
      {text.slice(0, start)}
      <mark>{text.slice(start, start + length)}</mark>
      {text.slice(start + length)}
    </span>
  );
}

const offeredRuns = 100;

/** Lets the user select the run that is shown on this side. */
function Choice({ run, isLeft }: { readonly run: RecentExecution; readonly isLeft: boolean }) {
  const { job_name: job, id } = run;
  const [, navigate] = useLocation();
  const [, setParameters] = useSearchParams();
  const concerns = (event: { readonly job?: string }): boolean => event.job === job;
  const { answer } = useLiveQuery('GET /v1/executions', { job, _end: offeredRuns }, { concerns });
  const kept = (answer?.body ?? []).filter(isAttempt);
  const runs = kept.some((one) => one.id === id) ? kept : [run, ...kept];
  const choose = (chosen: string): void => {
    if (isLeft) setParameters({ with: chosen });
    else navigate(`${runPath(job, chosen)}/compare`);
  };
  const groups = [
    ['Succeeded', runs.filter(({ state }) => state === 'succeeded')],
    ['Other runs', runs.filter(({ state }) => state !== 'succeeded')],
  ] as const;
  return (
    <Select aria-label={isLeft ? 'Left run' : 'Right run'} value={id} onChange={choose}>
      {groups.map(
        ([label, some]) =>
          some.length > 0 && (
            <optgroup key={label} label={label}>
              {some.map((one) => (
                <option key={one.id} value={one.id}>
                  {whenWords(Date.parse(one.scheduled_at))}
                </option>
              ))}
            </optgroup>
          ),
      )}
    </Select>
  );
}
