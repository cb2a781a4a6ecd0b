import { useState } from 'react';
import { Icon } from '../../../components/icon.tsx';
import type { Draft } from './draft.ts';
import { readJob, writeJob } from './job-yaml.ts';

interface Props {
  /** The stored job, so that changed lines can be highlighted. Null if it is new. */
  readonly base: Draft | null;
  readonly draft: Draft;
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
export default function YamlView({ base, draft, replace, broken, setBroken }: Props) {
  const [typed, setTyped] = useState<Typed | null>(null);
  // If the draft was typed here and hasn't changed since, its text is displayed as typed, without reformatting.
  const text = broken ?? (typed?.draft === draft ? typed.text : writeJob(draft));
  const read = broken === null ? null : readJob(broken);
  const error = typeof read === 'string' ? read : null;
  const change = (next: string): void => {
    const job = readJob(next);
    setBroken(typeof job === 'string' ? next : null);
    if (typeof job === 'string') return;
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
        <p className="error" role="alert">
          <Icon name="failed" />
          <span>{error}</span>
        </p>
      )}
      <p className="quiet">Changes are also applied to the form, and vice versa. You can also paste JSON.</p>
    </div>
  );
}

interface Line {
  readonly number: number;
  readonly isChanged: boolean;
}

function linesOf(text: string, base: Draft | null): readonly Line[] {
  const saved = base === null ? null : new Set(writeJob(base).split('\n'));
  return text.split('\n').map((line, at) => ({ number: at + 1, isChanged: saved !== null && !saved.has(line) }));
}
