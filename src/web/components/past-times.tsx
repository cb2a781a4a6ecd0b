import { Dialog, DialogDismiss } from '@ariakit/react';
import { type FormEvent, useId, useState } from 'react';
import type { Job, Operations } from '../../../dist/api-types.d.ts';
import { wallMs } from '../../common/units.ts';
import { request } from '../api/client.ts';
import { useClusterZone } from '../api/cluster-zone.ts';
import { allows } from '../api/offers.ts';
import { usePlan } from '../api/plans.ts';
import { roughly } from '../format/duration.ts';
import { countText, pairTexts } from '../format/formats.ts';
import { commonParams, defaultRules, type ParamRules, paramsAt, withoutDefaults } from '../format/run-params.ts';
import { timeOfDay } from '../format/time-of-day.ts';
import { backfillWords, scheduledDuringBackfill } from '../format/waiting.ts';
import { jobZone } from '../format/zone.ts';
import { ActionButton } from './action-button.tsx';
import { DialogTitle, Problem, Select } from './dialog-parts.tsx';
import { dueWords, ZoneWords } from './due-times.tsx';
import { FollowingJobs } from './following-jobs.tsx';
import { Icon } from './icon.tsx';
import { ParamRulesFields } from './param-rules.tsx';
import { Segments } from './segments.tsx';
import { State } from './state.tsx';
import { toggled } from './toggled.ts';
import { useAttempt } from './use-attempt.ts';

type DueTime = Operations['GET /v1/jobs/{job}/backfill']['answer']['due_times'][number];

interface Props {
  readonly job: Job;
  /** Set if the user has already chosen a time. */
  readonly dueTime?: string;
  readonly onClose: () => void;
  readonly onStarted: () => void;
}

const dayMs = 86_400_000;
const minuteMs = 60_000;
const shownDays = 7;
const pollMs = 2_000;

/** A dialog for a backfill, which runs a job again for past due times. Those that didn't succeed are preselected. */
export function Backfill({ job, dueTime, onClose, onStarted }: Props) {
  const { name, params = [] } = job;
  const id = useId();
  const zone = jobZone(job, useClusterZone());
  /** The date in the job's time zone, in the format of date fields. */
  const dayOf = (atMs: number): string => new Date(atMs + zone.offsetMs(wallMs(atMs))).toISOString().slice(0, 10);
  const [from, setFrom] = useState(() => dueTime ?? dayOf(Date.now() - shownDays * dayMs));
  const [typedTo, setTo] = useState(dueTime);
  const to = typedTo ?? dayOf(Date.now());
  const [atOnce, setAtOnce] = useState('1');
  const [isAll, setAll] = useState(false);
  const [left, setLeft] = useState<ReadonlySet<string>>(new Set());
  const [rules, setRules] = useState(() => defaultRules(params));
  const { attempt, error: refusal, isBusy } = useAttempt();
  const query = { ...(from === '' ? {} : { from }), ...(to === '' ? {} : { to }) };
  const path = { job: name };
  const { plan, latest, error, renew } = usePlan(
    ['backfill', name, query],
    async (signal) => (await request('GET /v1/jobs/{job}/backfill', { path, query, signal })).body,
    { pollMs },
  );
  const times = latest?.due_times ?? [];
  const underWay = latest?.under_way ?? null;
  const open = times.filter((time) => time.needs_run);
  const shown = isAll ? times : open;
  const chosen = shown.filter(({ time }) => !left.has(time));
  const repeated = chosen.filter(({ state }) => state === 'succeeded').length;
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const dueTimes = chosen.map(({ time }) => {
      const own = paramsAt(rules, time);
      return Object.keys(own).length === 0 ? time : { time, params: own };
    });
    const body = { due_times: dueTimes, at_once: Number(atOnce), params: withoutDefaults(params, commonParams(rules)) };
    attempt(async () => {
      await request('POST /v1/jobs/{job}/backfill', { path: { job: name }, body });
      onClose();
      onStarted();
    });
  };
  const pick = (time: string): void => setLeft(toggled(left, time));
  const parallelCounts = [2, 4, 8].filter((count) => count <= (latest?.max_at_once ?? 1));
  return (
    <Dialog className="dialog wide run-with" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Backfill {name}</DialogTitle>
      <form onSubmit={submit}>
        {dueTime === undefined && (
          <div className="fields">
            <div className="field">
              <label htmlFor={`${id}-from`}>From</label>
              <input
                className="input"
                id={`${id}-from`}
                type="date"
                value={from}
                onChange={({ target }) => setFrom(target.value)}
              />
            </div>
            <div className="field">
              <label htmlFor={`${id}-to`}>To</label>
              <input
                className="input"
                id={`${id}-to`}
                type="date"
                value={to}
                onChange={({ target }) => setTo(target.value)}
              />
            </div>
            <div className="field">
              <label htmlFor={`${id}-at-once`}>Parallel runs</label>
              <Select id={`${id}-at-once`} value={atOnce} onChange={setAtOnce}>
                <option value="1">1, oldest first</option>
                {parallelCounts.map((count) => (
                  <option key={count}>{count}</option>
                ))}
              </Select>
            </div>
          </div>
        )}
        {params.length > 0 && <ParamRulesFields params={params} rules={rules} set={setRules} />}
        <Segments
          label="Scheduled times"
          options={[
            [false, `Without success${latest === undefined ? '' : ` (${open.length})`}`],
            [true, `All${latest === undefined ? '' : ` (${times.length})`}`],
          ]}
          value={isAll}
          onSelect={setAll}
        />
        {shown.length > 0 && <DueTimes times={shown} left={left} pick={pick} rules={rules} />}
        <p className="quiet small">
          <ZoneWords times={times.map(({ time }) => time)} zone={job.timezone} />
        </p>
        <div className="sunken">
          {repeated > 0 && (
            <p>
              <b>{countText(repeated, 'selected run has', 'selected runs have')} already succeeded,</b> and will run
              again.
            </p>
          )}
          {!isAll && times.some((time) => time.may_have_succeeded) && (
            <p>
              <b>Incomplete:</b> some results are no longer stored. Runs that may have succeeded are only listed under
              All.
            </p>
          )}
          {underWay !== null ? (
            <p>
              <b>{underWay.stopping ? 'Backfill cancelled' : 'Backfill in progress'}:</b> {backfillWords(underWay)}.
            </p>
          ) : chosen.length === 0 ? (
            latest && <p>No runs selected</p>
          ) : (
            <Plan job={job} count={chosen.length} atOnce={Number(atOnce)} opensAt={latest?.opens_at} />
          )}
        </div>
        <Problem error={refusal ?? error?.message ?? null} />
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          {underWay !== null && allows(underWay, 'cancel') ? (
            <ActionButton
              of={underWay}
              action="cancel"
              className="button"
              onClick={() =>
                attempt(() => request('DELETE /v1/jobs/{job}/backfill', { path: { job: name } }).then(renew))
              }
            >
              Cancel waiting runs
            </ActionButton>
          ) : (
            <button
              className="button main"
              type="submit"
              disabled={chosen.length === 0 || plan === undefined || underWay !== null || isBusy}
            >
              <Icon name="run" />
              Backfill {countText(chosen.length, 'run')}
            </button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

interface DueTimesProps {
  readonly times: readonly DueTime[];
  /** The due times that the user has not selected. */
  readonly left: ReadonlySet<string>;
  readonly pick: (time: string) => void;
  readonly rules: ParamRules;
}

const DueTimes = ({ times, left, pick, rules }: DueTimesProps) => (
  <section className="past-times" tabIndex={0} aria-label="Runs to backfill">
    {times.map((dueTime) => {
      const { time } = dueTime;
      return (
        <label key={time}>
          <input className="pick" type="checkbox" checked={!left.has(time)} onChange={() => pick(time)} />
          <span title={time}>{dueWords(time)}</span>
          <Then dueTime={dueTime} />
          <span className="code quiet">{pairTexts(paramsAt(rules, time)).join(' ')}</span>
        </label>
      );
    })}
  </section>
);

interface PlanProps {
  readonly job: Job;
  readonly count: number;
  readonly atOnce: number;
  readonly opensAt: string | undefined;
}

/** Shows how many runs will be started and how long they will take. */
function Plan({ job, count, atOnce, opensAt }: PlanProps) {
  const { plan: usualMs } = usePlan(
    ['usual', job.name],
    async (signal) =>
      (await request('GET /v1/jobs/{job}', { path: { job: job.name }, query: { runs: 1 }, signal })).body.usual_ms ??
      null,
  );
  const cycles = Math.ceil(count / atOnce);
  const { plan: stretched } = usePlan(
    ['backfill end', job.name, cycles],
    async (signal) =>
      (await request('GET /v1/jobs/{job}/backfill', { path: { job: job.name }, query: { cycles }, signal })).body,
  );
  const tookMs = (usualMs ?? 0) * cycles;
  const doneMs = Math.round((Date.now() + tookMs) / minuteMs) * minuteMs;
  return (
    <p>
      <b>
        {countText(count, 'run')}
        {count > 1 && (atOnce === 1 ? ', one after the other' : `, ${atOnce} in parallel`)}
      </b>
      {opensAt !== undefined && `. Waits until ${timeOfDay(opensAt)}, when the hours of the job begin`}
      {stretched?.ends_at !== undefined && `. Because of hours, they last until about ${timeOfDay(stretched.ends_at)}`}
      {opensAt === undefined &&
        stretched !== undefined &&
        stretched.ends_at === undefined &&
        tookMs >= minuteMs &&
        `. Takes about ${roughly(tookMs)}, until around ${timeOfDay(doneMs)}`}
      . Each run receives its original scheduled time. {scheduledDuringBackfill(job.concurrency)}{' '}
      <FollowingJobs job={job.name} />
    </p>
  );
}

function Then({ dueTime: { state, starts_at: start } }: { readonly dueTime: DueTime }) {
  if (start !== undefined) return <State state="waiting" label={`Waits until ${timeOfDay(start)}`} />;
  return state === 'unknown' ? <span className="quiet">No record</span> : <State state={state} />;
}
