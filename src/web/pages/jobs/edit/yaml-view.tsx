import { useState } from 'react';
import { scriptNotes } from '../../../../state/jobs/spelling/script-notes.ts';
import { Icon } from '../../../components/icon.tsx';
import { capital, countText } from '../../../format/formats.ts';
import { CodeEditor } from './code/code-editor.tsx';
import type { LineMark } from './code/marks.ts';
import type { Draft } from './draft.ts';
import type { Warning } from './form-state.ts';
import { readEditedYaml, writeYaml } from './job-yaml.ts';
import { yamlLineOfNote } from './note-lines.ts';
import { Line } from './parts.tsx';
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
  const read = readEditedYaml(text, base);
  const error = read.problems.length === 0 ? null : read.problems.map(capital).join('\n');
  const allWarnings = [
    ...read.warnings.map((warning) => ({ message: capital(warning) })),
    ...warnings.map(({ keyMessage, secret }) => ({ message: keyMessage, secret })),
  ];
  const change = (next: string): void => {
    const { job, problems } = readEditedYaml(next, base);
    setBroken(problems.length > 0 ? next : null);
    if (problems.length > 0) return;
    setTyped({ text: next, draft: job });
    replace(job);
  };
  const notes = scriptNotes(read.job, 'file').map(
    (note): LineMark => ({ type: 'note', line: yamlLineOfNote(note, read.job, text), text: capital(note.text) }),
  );
  const marks = [...changedLines(text, base), ...errorLines(read.problems), ...notes];
  return (
    <Line label="Definition">
      <div className="field">
        <CodeEditor
          label="Job definition as YAML"
          language="yaml"
          value={text}
          onChange={change}
          marks={marks}
          error={error}
        >
          <b>YAML</b>
          {error === null ? 'The same keys as in a job file' : countText(read.problems.length, 'error')}
        </CodeEditor>
        {error !== null && (
          <p className="error lines" role="alert">
            <Icon name="failed" />
            <span>{error}</span>
          </p>
        )}
        <WarningList list={[...new Map(allWarnings.map((one) => [one.message, one])).values()]} />
        <NoteList texts={read.notes} />
      </div>
    </Line>
  );
}

function changedLines(text: string, base: Draft | null): readonly LineMark[] {
  if (base === null) return [];
  const saved = new Set(writeYaml(base).split('\n'));
  return text.split('\n').flatMap((line, at) => (saved.has(line) ? [] : { type: 'changed', line: at + 1 }));
}

const errorLines = (problems: readonly string[]): readonly LineMark[] =>
  problems.flatMap((problem) => {
    const line = /^Line (\d+):/.exec(problem)?.[1];
    return line === undefined ? [] : { type: 'error', line: Number(line) };
  });
