import { Dialog, DialogDismiss } from '@ariakit/react';
import { useQueryClient } from '@tanstack/react-query';
import { type FormEvent, useId, useState } from 'react';
import type { Operations } from '../../../../dist/api-types.d.ts';
import { request } from '../../api/client.ts';
import { everyJob, type JobSelection, listedOnly, listedPrefix, selectorOf } from '../../api/job-selection.ts';
import { usePlan } from '../../api/plans.ts';
import { pauseReasonCharacters } from '../../api/server-limits.ts';
import { useWho } from '../../api/session.ts';
import { useTeamNames } from '../../api/team-names.ts';
import { DialogTitle, Problem, Select } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { capital, countText, locale } from '../../format/formats.ts';
import { fieldTime, whenWords } from '../../format/time-of-day.ts';

type Scope = 'all' | 'team' | 'some';

function scopeOf({ jobs, owner, tag, metadata, names }: JobSelection): Scope {
  if (jobs + tag + metadata !== '' || names.length > 0) return 'some';
  return owner === '' ? 'all' : 'team';
}

interface Props {
  readonly selection: JobSelection;
  readonly onClose: () => void;
}

/** A dialog to pause the schedules of all jobs, of a team, or of jobs with a common property. */
export default function PauseDialog({ selection: initial, onClose }: Props) {
  const id = useId();
  const client = useQueryClient();
  const prefix = listedPrefix(useWho());
  const [scope, setScope] = useState(scopeOf(initial));
  const [selection, setSelection] = useState(initial);
  const [until, setUntil] = useState(() => fieldTime(Date.now() + hourMs));
  const [reason, setReason] = useState('');
  const [rule, setRule] = useState<Rule>('run-once');
  const [holdsPlanned, setHoldsPlanned] = useState(true);
  const { attempt, error, isBusy } = useAttempt();
  const chosen = { all: everyJob, team: { ...everyJob, owner: selection.owner }, some: selection }[scope];
  const selector = selectorOf(listedOnly(chosen, prefix));
  // Without any condition, the selector would mean all jobs.
  const isEmpty = scope !== 'all' && Object.keys(selectorOf(chosen)).length === 0;
  const counted = usePlan(
    ['pause', selector],
    async (signal) => (await request('POST /v1/schedule-pauses/plan', { body: { selector }, signal })).body,
    { isOff: isEmpty },
  );
  const plan = isEmpty ? undefined : counted.plan;
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    attempt(async () => {
      const body = {
        selector,
        until: new Date(until).toISOString(),
        reason,
        on_resume: rule,
        ...(!holdsPlanned && { hold_planned: false }),
      };
      await request('POST /v1/schedule-pauses', { body });
      client.invalidateQueries().catch(() => undefined);
      onClose();
    });
  };
  return (
    <Dialog className="dialog wide pause-dialog" open onClose={onClose} backdrop={<div className="backdrop" />}>
      <DialogTitle>Pause schedules</DialogTitle>
      <form onSubmit={submit}>
        <JobFields scope={scope} setScope={setScope} selection={selection} setSelection={setSelection} />
        <Problem error={isEmpty || counted.error === null ? null : capital(counted.error.message)} />
        <UntilField value={until} set={setUntil} />
        <div className="field">
          <label htmlFor={id}>Reason</label>
          <input
            className="input"
            id={id}
            maxLength={pauseReasonCharacters}
            placeholder="Shown on every page"
            value={reason}
            onChange={({ target }) => setReason(target.value)}
          />
        </div>
        <RuleField value={rule} set={setRule} />
        <div className="field">
          <label className="choice">
            <input type="checkbox" checked={holdsPlanned} onChange={({ target }) => setHoldsPlanned(target.checked)} />
            <span>
              Also hold planned runs, such as reminders
              <span className="quiet small">
                {holdsPlanned ? 'They start when the pause ends' : 'They start during the pause'}
              </span>
            </span>
          </label>
        </div>
        <div className="sunken">
          <p>
            <b>
              {isEmpty
                ? 'No job is selected.'
                : plan && `${plan.has_more ? 'More than ' : ''}${countText(plan.jobs, 'job is', 'jobs are')} selected.`}
            </b>{' '}
            Runs that nodes already have continue, and you can still run jobs manually.
          </p>
        </div>
        <Problem error={error} />
        <div className="dialog-buttons">
          <DialogDismiss className="button plain">Cancel</DialogDismiss>
          <button className="button main" type="submit" disabled={isBusy || plan === undefined}>
            <Icon name="paused" />
            Pause schedules
          </button>
        </div>
      </form>
    </Dialog>
  );
}

const hourMs = 3_600_000;

interface JobFieldsProps {
  readonly scope: Scope;
  readonly setScope: (scope: Scope) => void;
  readonly selection: JobSelection;
  readonly setSelection: (selection: JobSelection) => void;
}

const scopes = [
  ['all', 'All'],
  ['team', 'One owner'],
  ['some', 'Selection'],
] as const;

const properties = [
  ['jobs', 'Names that begin with', 'backup-'],
  ['owner', 'Owner', 'billing'],
  ['tag', 'Tag', 'role=db'],
  ['metadata', 'Metadata', 'tier=gold'],
] as const;

/** Maximum number of selected jobs whose names are shown. The others are only counted. */
const fewNames = 5;

function namesIn({ names }: JobSelection): string {
  const hidden = names.length - fewNames;
  return hidden > 0
    ? `${names.slice(0, fewNames).join(', ')} and ${hidden.toLocaleString(locale)} more`
    : names.join(', ');
}

function JobFields({ scope, setScope, selection, setSelection }: JobFieldsProps) {
  const id = useId();
  const teams = useTeamNames();
  return (
    <div className="field">
      <span className="label">Jobs</span>
      <fieldset className="segments" aria-label="Jobs to pause">
        {scopes.map(([value, words]) => (
          <label key={value}>
            <input type="radio" name={id} checked={scope === value} onChange={() => setScope(value)} />
            {words}
          </label>
        ))}
      </fieldset>
      {scope === 'team' && (
        <Select
          aria-label="Owner"
          required
          value={selection.owner}
          onChange={(owner) => setSelection({ ...everyJob, owner })}
        >
          <option value="">Select an owner</option>
          {[...new Set([...teams, selection.owner])]
            .filter((owner) => owner !== '')
            .map((owner) => (
              <option key={owner}>{owner}</option>
            ))}
        </Select>
      )}
      {scope === 'some' && selection.names.length > 0 && <p className="quiet">{namesIn(selection)}</p>}
      {scope === 'some' && selection.names.length === 0 && (
        <div className="pause-jobs">
          {properties.map(([key, words, example]) => (
            <label key={key}>
              {words}
              <input
                className="input"
                autoComplete="off"
                spellCheck={false}
                placeholder={example}
                value={selection[key]}
                onChange={({ target }) => setSelection({ ...selection, [key]: target.value })}
              />
            </label>
          ))}
        </div>
      )}
    </div>
  );
}

function UntilField({ value, set }: { readonly value: string; readonly set: (value: string) => void }) {
  const id = useId();
  const [now] = useState(() => new Date());
  const tomorrow = new Date(now);
  tomorrow.setDate(now.getDate() + 1);
  tomorrow.setHours(8, 0, 0, 0);
  const presets = [
    ['1 hour', now.getTime() + hourMs],
    ['4 hours', now.getTime() + 4 * hourMs],
    ['Tomorrow 08:00', tomorrow.getTime()],
  ] as const;
  return (
    <div className="field">
      <label htmlFor={id}>Until</label>
      <div className="pause-until">
        <input
          className="input"
          id={id}
          type="datetime-local"
          required
          min={fieldTime(now.getTime())}
          value={value}
          onChange={({ target }) => set(target.value)}
        />
        {presets.map(([words, atMs]) => (
          <button
            key={words}
            className="chip"
            type="button"
            aria-pressed={value === fieldTime(atMs)}
            title={whenWords(Date.parse(fieldTime(atMs)))}
            onClick={() => set(fieldTime(atMs))}
          >
            {words}
          </button>
        ))}
      </div>
    </div>
  );
}

type PauseBody = NonNullable<Operations['POST /v1/schedule-pauses']['body']>;
type Rule = NonNullable<PauseBody['on_resume']>;

const rules = [
  ['run-once', 'Run once when resumed', 'One run per job, however many were due'],
  ['skip', 'Skip', 'Marked as skipped'],
] as const;

function RuleField({ value, set }: { readonly value: Rule; readonly set: (rule: Rule) => void }) {
  const id = useId();
  return (
    <div className="field" role="radiogroup" aria-labelledby={id}>
      <span className="label" id={id}>
        Runs due during the pause
      </span>
      {rules.map(([rule, words, help]) => (
        <label key={rule} className="choice">
          <input type="radio" name={id} checked={value === rule} onChange={() => set(rule)} />
          <span>
            {words}
            <span className="quiet small">{help}</span>
          </span>
        </label>
      ))}
    </div>
  );
}
