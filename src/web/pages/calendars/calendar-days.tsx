import { useRef, useState } from 'react';
import type { Calendar, Operations } from '../../../../dist/api-types.d.ts';
import { messageOf, request } from '../../api/client.ts';
import { Problem } from '../../components/dialog-parts.tsx';
import { Icon } from '../../components/icon.tsx';
import { countText } from '../../format/formats.ts';

type Days = Calendar['days'];
type FileDays = Operations['POST /v1/calendar-files']['answer'];

/** Parses the text of the field. Each line consists of a date and an optional name. */
export function daysIn(text: string): Days {
  const lines = text.split('\n').map((line) => line.trim());
  return Object.fromEntries(
    lines.filter((line) => line !== '').map((line) => [line.split(/\s/, 1)[0] ?? '', line.replace(/^\S+\s*/, '')]),
  );
}

const linesOf = (days: Days): string =>
  Object.entries(days)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map((day) => day.join(' ').trim())
    .join('\n');

const countOf = (days: Days): string => {
  const count = Object.keys(days).length;
  return countText(count, 'day');
};

interface ReadFile extends FileDays {
  readonly file: File;
  /** The days that were in the field before. */
  readonly before: Days;
}

/** A field for the days of a calendar, one per line. They can be read from a file. */
export function CalendarDays({ name, days }: { readonly name: string; readonly days: Days }) {
  const [text, setText] = useState(() => linesOf(days));
  const [read, setRead] = useState<ReadFile | null>(null);
  const [error, setError] = useState<string | null>(null);
  const [isReading, setReading] = useState(false);
  const picker = useRef<HTMLInputElement>(null);
  const readFile = async (file: File, before: Days, query: { readonly observances?: true }): Promise<void> => {
    setReading(true);
    setError(null);
    try {
      const form = new FormData();
      form.set('file', file);
      const { body } = await request('POST /v1/calendar-files', { form, query });
      setText(linesOf(body.days));
      setRead({ ...body, file, before });
    } catch (problem) {
      setError(`${file.name}: ${messageOf(problem)}`);
    }
    setReading(false);
  };
  return (
    <>
      <div className="calendar-file">
        <button className="button" type="button" disabled={isReading} onClick={() => picker.current?.click()}>
          <Icon name="plus" />
          Choose file…
        </button>
        <span className="quiet">An .ics file, for example from Outlook, Google or Apple, or a list of dates</span>
        <input
          ref={picker}
          type="file"
          hidden
          aria-label="Calendar file"
          accept=".ics,.ical,.ifb,.csv,.txt,.yaml,.yml,.json,text/calendar,text/plain"
          onChange={({ target }) => {
            const [file] = target.files ?? [];
            // Clears the selected file. Otherwise, nothing would happen if the user corrects the file and chooses it
            // again.
            target.value = '';
            if (file !== undefined) void readFile(file, daysIn(text), {});
          }}
        />
      </div>
      <Problem error={error} />
      {read !== null && (
        <FileSummary
          read={read}
          addBefore={() => {
            setText(linesOf({ ...read.before, ...daysIn(text) }));
            setRead({ ...read, before: {} });
          }}
          addObservances={() => void readFile(read.file, read.before, { observances: true })}
        />
      )}
      <textarea
        className="input"
        id={`setting-${name}`}
        name={name}
        rows={8}
        value={text}
        placeholder="2027-12-25 Christmas Day"
        onChange={({ target }) => setText(target.value)}
      />
    </>
  );
}

interface SummaryProps {
  readonly read: ReadFile;
  readonly addBefore: () => void;
  readonly addObservances: () => void;
}

/**
 * Describes what was read from the file. Its days have replaced those that were in the field before. The user can add
 * the previous ones again.
 */
function FileSummary({ read, addBefore, addObservances }: SummaryProps) {
  const { file, days, before, observances, notes } = read;
  const [observance] = observances;
  return (
    <div className="calendar-read" role="status">
      <p>
        <b>{countOf(days)}</b> in {file.name}
      </p>
      {Object.keys(before).length > 0 && (
        <p>
          {countOf(before)} replaced.{' '}
          <button className="row-button link" type="button" onClick={addBefore}>
            Keep them too
          </button>
        </p>
      )}
      {observance !== undefined && (
        <p>
          Left out, because they aren't days off: {observance}
          {observances.length > 1 && ` and ${observances.length - 1} more`}.{' '}
          <button className="row-button link" type="button" onClick={addObservances}>
            Include
          </button>
        </p>
      )}
      {notes.map((note) => (
        <p key={note}>{note}</p>
      ))}
    </div>
  );
}
