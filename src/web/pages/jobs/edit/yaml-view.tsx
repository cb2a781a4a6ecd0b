import { useState } from 'react';
import { scriptNotes } from '../../../../state/jobs/spelling/script-notes.ts';
import { Icon } from '../../../components/icon.tsx';
import { capital } from '../../../format/formats.ts';
import type { Draft } from './draft.ts';
import type { Warning } from './form-state.ts';
import { readYaml, writeYaml } from './job-yaml.ts';
import { NoteList, WarningList } from './warnings.tsx';

interface Props {
  /** The stored job, so that changed lines can be highlighted. Null if it is new. */
  readonly base: Draft | null;
  readonly draft: Draft;
  readonly warnings: readonly Warning[];
  readonly replace: (draft: Draft) => void;
  /** The typed text, if it is invalid. Otherwise null. */
  readonly broken: string | null;
  readonly setBroken: (text: string | null) => void;
}

interface Typed {
  readonly text: string;
  readonly draft: Draft;
}

/** A text editor for the job as YAML. */
export default function YamlView({ base, draft, warnings, replace, broken, setBroken }: Props) {
  const [typed, setTyped] = useState<Typed | null>(null);
  // If the draft was typed here and hasn't changed since, its text is displayed as typed, without reformatting.
  const text = broken ?? (typed?.draft === draft ? typed.text : writeYaml(draft));
  const read = readYaml(text);
  const error = read.problems.length === 0 ? null : read.problems.map(capital).join('\n');
  const allWarnings = [
    ...read.warnings.map((warning) => ({ message: capital(warning) })),
    ...warnings.map(({ keyMessage, secret }) => ({ message: keyMessage, secret })),
  ];
  const change = (next: string): void => {
    const { job, problems } = readYaml(next);
    setBroken(problems.length > 0 ? next : null);
    if (problems.length > 0) return;
    setTyped({ text: next, draft: job });
    replace(job);
  };
  return (
    <div className="field">
      <div className="yaml">
        <ol aria-hidden="true">
          {linesOf(text, base).map(({ number, isChanged }) => (
            <li key={number} className={isChanged ? 'new' : ''} />
          ))}
        </ol>
        <textarea
          className="input code"
          aria-label="Job definition as YAML"
          aria-invalid={error !== null || undefined}
          spellCheck={false}
          rows={Math.max(16, text.split('\n').length + 1)}
          value={text}
          onChange={({ target }) => change(target.value)}
        />
      </div>
      {error !== null && (
        <p className="error lines" role="alert">
          <Icon name="failed" />
          <span>{error}</span>
        </p>
      )}
      <WarningList list={[...new Map(allWarnings.map((one) => [one.message, one])).values()]} />
      <NoteList texts={[...read.notes, ...scriptNotes(read.job, 'file').map((note) => note.text)]} />
      <p className="quiet">The text means the same as in a job file. Changes are also applied to the form.</p>
    </div>
  );
}

interface Line {
  readonly number: number;
  readonly isChanged: boolean;
}

function linesOf(text: string, base: Draft | null): readonly Line[] {
  const saved = base === null ? null : new Set(writeYaml(base).split('\n'));
  return text.split('\n').map((line, at) => ({ number: at + 1, isChanged: saved !== null && !saved.has(line) }));
}
