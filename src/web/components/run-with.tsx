import { Dialog, DialogDismiss } from '@ariakit/react';
import { useQueryClient } from '@tanstack/react-query';
import { type FormEvent, type KeyboardEvent, type ReactNode, useId, useState } from 'react';
import type { Job, ListedJob, Operations, RunInput } from '../../../dist/api-types.d.ts';
import { describeObstacles, type Obstacles } from '../../state/runs/explanations/run-obstacles.ts';
import { request } from '../api/client.ts';
import { allows } from '../api/offers.ts';
import { usePlan } from '../api/plans.ts';
import { usePlacement, useTargets } from '../api/targets.ts';
import { countText } from '../format/formats.ts';
import { readRunOn, runOnWords, tagsFor } from '../format/run-on.ts';
import { choicesOf, type Param, withoutDefaults } from '../format/run-params.ts';
import { fieldTime, timeOfDay } from '../format/time-of-day.ts';
import { DialogTitle, Problem, Select } from './dialog-parts.tsx';
import { Icon } from './icon.tsx';
import { Params } from './params.tsx';
import { obstaclesIn, planStart, RunNotes, runAfterAsking } from './run-obstacles.tsx';
import { Segments } from './segments.tsx';
import { useAttempt } from './use-attempt.ts';

/**
 * Whether the job has a required parameter without a default value. The user then has to enter a value before the job
 * can run.
 */
export const needsValues = ({ params = [] }: Pick<Job, 'params'>): boolean =>
  params.some((param) => param.required === true && (param.default ?? '') === '');

interface Props {
  readonly job: ListedJob;
  /** The input of the run to repeat. Undefined to start with the job's default values. */
  readonly input?: RunInput | undefined;
  readonly onClose: () => void;
  readonly onStarted: () => void;
}

/** A dialog to run a job once with other parameters or settings than usual. */
export function RunWith({ job, input, onClose, onStarted }: Props) {
  const { params = [], executor_config: config } = job;
  const [values, setValues] = useState(() =>
    Object.fromEntries(params.map(({ name = '', default: usual = '' }) => [name, input?.params?.[name] ?? usual])),
  );
  const saved = { command: config?.command ?? '', env: config?.env ?? '', node: '' };
  const [others, setOthers] = useState({ ...saved, ...input, params: undefined });
  const { attempt, error, isBusy } = useAttempt();
  const [start, setStart] = useState<string | null>(null);
  const client = useQueryClient();
  const mayChange = allows(job, 'override') && start === null;
  const changed = Object.entries(saved).flatMap(([key, value]) => {
    const now = others[key as keyof typeof saved];
    return now === value ? [] : [[key, now]];
  });
  const path = { job: job.name };
  const givenParams = withoutDefaults(params, values);
  const body: RunInput = { params: givenParams, ...(mayChange ? Object.fromEntries(changed) : {}) };
  const ofStart = usePlan(['run', job.name, body.node], (signal) => planStart(job.name, body, signal));
  const hasChildren = (job.dependent_jobs ?? []).length > 0;
  const ofSteps = usePlan(
    ['later steps', job.name, body],
    async (signal) => (await request('POST /v1/jobs/{job}/later-steps', { path, body, signal })).body,
    { isOff: !hasChildren },
  );
  const isPlanned = ofStart.plan !== undefined && (!hasChildren || ofSteps.plan !== undefined);
  const notes = ofStart.plan?.notes ?? [];
  const obstacles = ofStart.plan && obstaclesIn(ofStart.plan);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    if (!isPlanned) return;
    attempt(async () => {
      if (start === null) {
        if ((await runAfterAsking(job.name, body, notes)) === null) return;
      } else {
        const plan = { at: new Date(start).toISOString(), params: givenParams };
        await request('POST /v1/jobs/{job}/planned-runs', { path, body: plan });
        client.invalidateQueries({ queryKey: ['GET /v1/jobs/{job}/planned-runs'] }).catch(() => undefined);
      }
      onClose();
      onStarted();
    });
  };
  const given = Object.entries(values).filter(([, value]) => value !== '');
  return (
    <Dialog className="dialog wide run-with" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Run {job.name} with options</DialogTitle>
      <form onSubmit={submit} onKeyDown={submitOnControlEnter}>
        {params.map((param, index) => (
          <Value
            key={param.name}
            param={param}
            isFirst={index === 0}
            value={values[param.name ?? ''] ?? ''}
            set={(value) => setValues({ ...values, [param.name ?? '']: value })}
          />
        ))}
        {allows(job, 'plan') && <Start value={start} set={setStart} />}
        {mayChange && <Others job={job} values={others} set={(key, value) => setOthers({ ...others, [key]: value })} />}
        <div className="sunken">
          {start === null ? (
            obstacles && <StartNow obstacles={obstacles} />
          ) : (
            <p>
              <b>Starts later.</b> The run uses the job definition at that time.
            </p>
          )}
          {start === null && <RunNotes notes={notes} />}
          {given.length > 0 && <p className="code">{given.map((pair) => pair.join('=')).join(' ')}</p>}
          {ofSteps.latest && <LaterSteps {...ofSteps.latest} />}
        </div>
        <Problem error={error ?? (ofStart.error ?? ofSteps.error)?.message ?? null} />
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          <button className="button main" type="submit" disabled={isBusy || !isPlanned}>
            <Icon name={start === null ? 'run' : 'clock'} />
            {start === null ? 'Run' : 'Plan run'}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

function StartNow({ obstacles }: { readonly obstacles: Obstacles }) {
  const reasons = describeObstacles(obstacles, timeOfDay);
  return reasons.length === 0 ? (
    <p>
      <b>Starts now.</b> The job definition doesn't change.
    </p>
  ) : (
    <p>
      <b>Can't simply start:</b> {reasons.join(', and ')}. You will be asked what to do.
    </p>
  );
}

const shownSteps = 8;

function LaterSteps({ steps, hidden_steps: hidden }: Operations['POST /v1/jobs/{job}/later-steps']['answer']) {
  if (steps.length + hidden === 0) return <p>No other job will run.</p>;
  const blockedFirst = steps.toSorted((a, b) => Number('blocked' in b) - Number('blocked' in a));
  const further = Math.max(steps.length - shownSteps, 0) + hidden;
  return (
    <ul aria-label="Jobs that follow">
      {blockedFirst.slice(0, shownSteps).map(({ job, params, blocked }) => (
        <li key={job}>
          {blocked === undefined ? `Then ${job} runs` : `${job} will be blocked: ${blocked}`} <Params params={params} />
        </li>
      ))}
      {further > 0 && <li>and {countText(further, 'further job')}</li>}
    </ul>
  );
}

interface StartProps {
  /** The selected time in the format of `<input type="datetime-local">`. Null to start the run now. */
  readonly value: string | null;
  readonly set: (value: string | null) => void;
}

const hourMs = 3_600_000;

const starts = [
  [false, 'Now'],
  [true, 'Later'],
] as const;

function Start({ value, set }: StartProps) {
  return (
    <div className="param">
      <b>Start</b>
      <div className="start">
        <Segments
          label="Start"
          options={starts}
          value={value !== null}
          onSelect={(isLater) => set(isLater ? fieldTime(Date.now() + hourMs) : null)}
        />
        {value !== null && (
          <input
            className="input"
            type="datetime-local"
            aria-label="Start time"
            required
            min={fieldTime(Date.now())}
            value={value}
            onChange={({ target }) => set(target.value)}
          />
        )}
      </div>
    </div>
  );
}

function submitOnControlEnter(event: KeyboardEvent<HTMLFormElement>): void {
  if (event.key === 'Enter' && !event.repeat && (event.ctrlKey || event.metaKey)) event.currentTarget.requestSubmit();
}

interface ValueProps {
  readonly param: Param;
  readonly value: string;
  readonly isFirst: boolean;
  readonly set: (value: string) => void;
}

function Value({ param, value, isFirst, set }: ValueProps) {
  const { name, choices = [], help, required = false } = param;
  const id = useId();
  const attributes = {
    id,
    value,
    required,
    autoFocus: isFirst,
    'aria-describedby': help === undefined ? undefined : `${id}-help`,
  };
  return (
    <div className="param">
      <label htmlFor={id}>{name}</label>
      {choices.length > 0 ? (
        <Select {...attributes} options={choicesOf(param)} onChange={set}>
          {required && value === '' && <option value="">Select a value</option>}
        </Select>
      ) : (
        <input
          className="input"
          autoComplete="off"
          spellCheck={false}
          placeholder={required ? undefined : 'None'}
          {...attributes}
          onChange={({ target }) => set(target.value)}
        />
      )}
      {help !== undefined && (
        <p className="quiet" id={`${id}-help`}>
          {help}
        </p>
      )}
    </div>
  );
}

interface OthersProps {
  readonly job: Job;
  readonly values: Readonly<Record<'command' | 'env' | 'node', string>>;
  readonly set: (key: 'command' | 'env' | 'node', value: string) => void;
}

/**
 * Collapsed fields to choose a different node, command or environment for this run. Only shown to users who may change
 * the job.
 */
function Others({ job, values, set }: OthersProps) {
  const { executor, tags, executor_config: config } = job;
  const nodes = useTargets(tagsFor(job, null)) ?? [];
  const placement = usePlacement();
  const anyNode = placement === null ? 'As in the job definition' : runOnWords(readRunOn(tags, placement));
  const hasCommand = executor === 'shell' || config?.command !== undefined;
  return (
    <div>
      <Fold title="Run on" words={values.node || anyNode}>
        <Select aria-label="Run on" value={values.node} onChange={(node) => set('node', node)}>
          <option value="">{anyNode}</option>
          {nodes.map(({ Name }) => (
            <option key={Name}>{Name}</option>
          ))}
        </Select>
      </Fold>
      {hasCommand && (
        <>
          <Fold title="Command" words={values.command} isCode>
            <textarea
              className="input code"
              rows={2}
              aria-label="Command"
              spellCheck={false}
              value={values.command}
              onChange={({ target }) => set('command', target.value)}
            />
          </Fold>
          <Fold title="Environment" words={values.env || 'None'} isCode={values.env !== ''}>
            <input
              className="input code"
              aria-label="Environment"
              placeholder="KEY=value,KEY2=value2"
              spellCheck={false}
              value={values.env}
              onChange={({ target }) => set('env', target.value)}
            />
          </Fold>
        </>
      )}
    </div>
  );
}

interface FoldProps {
  readonly title: string;
  readonly words: string;
  readonly isCode?: boolean;
  readonly children: ReactNode;
}

const Fold = ({ title, words, isCode = false, children }: FoldProps) => (
  <details className="folded">
    <summary>
      <b>{title}</b>
      <span className={`one-line quiet ${isCode ? 'code' : ''}`}>{words}</span>
      <Icon name="right" />
    </summary>
    {children}
  </details>
);
