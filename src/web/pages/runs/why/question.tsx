import { type FormEvent, useState } from 'react';
import { useLocation } from 'wouter';
import { useJobNames } from '../../../api/job-names.ts';
import { Suggestions } from '../../../components/dialog-parts.tsx';
import { whyPath } from '../../../format/job-state.ts';

interface Props {
  readonly job: string;
  /** The time that the user asks about. Empty for the latest due time. */
  readonly at: string;
  readonly timezone: string;
}

/** A form to ask about another job or time. The time is in the browser's time zone. */
export function Question({ job, at, timezone }: Props) {
  const [, navigate] = useLocation();
  const local = at.slice(0, at.slice(17, 19) === '00' ? 16 : 19);
  const [name, setName] = useState(job);
  const [time, setTime] = useState(local);
  const names = useJobNames(name, name !== job);
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    navigate(whyPath(name.trim(), time === '' ? undefined : time));
  };
  return (
    <form className="question" onSubmit={submit}>
      <input
        className="input"
        aria-label="Job"
        required
        autoComplete="off"
        spellCheck={false}
        list="why-jobs"
        value={name}
        onChange={({ target }) => setName(target.value)}
      />
      <Suggestions id="why-jobs" values={names} />
      <input
        className="input"
        type="datetime-local"
        aria-label={timezone === '' ? 'Scheduled time' : `Scheduled time, ${timezone}`}
        title={timezone}
        step={local.length > 16 ? 1 : undefined}
        value={time}
        onChange={({ target }) => setTime(target.value)}
      />
      {timezone !== '' && <span className="quiet">{timezone}</span>}
      <button className="button" type="submit">
        Explain
      </button>
    </form>
  );
}
