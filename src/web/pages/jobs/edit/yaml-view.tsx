import { useState } from 'react';
import { Link } from 'wouter';
import { withZonedTimes } from '../../../../state/jobs/spelling/local-times.ts';
import { scriptNotes } from '../../../../state/jobs/spelling/script-notes.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { usePlacement } from '../../../api/targets.ts';
import { Icon } from '../../../components/icon.tsx';
import { capital, countText } from '../../../format/formats.ts';
import type { Placement } from '../../../format/run-on.ts';
import { jobZone } from '../../../format/zone.ts';
import { allowLeaving } from '../../../layout/leave-guard.tsx';
import { pastedCrontab } from '../import/handover.ts';
import { CodeEditor } from './code/code-editor.tsx';
import type { LineMark } from './code/marks.ts';
import type { Draft } from './draft.ts';
import type { Warning } from './form-state.ts';
import type { Mistake } from './gaps.ts';
import { crontabProblem, hasComments, readEditedYaml, writeYaml } from './job-yaml.ts';
import { yamlLineOfNote } from './note-lines.ts';
import { Line } from './parts.tsx';
import { NoteList, WarningList } from './warnings.tsx';

interface Props {
  /** The stored job, so that changed lines can be highlighted. Null if it is new. */
  readonly base: Draft | null;
  readonly draft: Draft;
  readonly warnings: readonly Warning[];
  /** The values of `draft` that the server refuses. */
  readonly refused: readonly Mistake[];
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
export default function YamlView(props: Props) {
  const placement = usePlacement();
  return placement === null ? <div /> : <YamlEditor {...props} placement={placement} />;
}

function YamlEditor(props: Props & { readonly placement: Placement }) {
  const { base, draft, warnings, refused, replace, broken, setBroken, placement } = props;
  const [typed, setTyped] = useState<Typed | null>(null);
  const clusterZone = useClusterZone();
  // If the draft was typed here and hasn't changed since, its text is displayed as typed, without reformatting.
  const text = broken ?? (typed?.draft === draft ? typed.text : writeYaml(draft, placement));
  const read = readEditedYaml(text, base, placement.region);
  const errors = [...read.problems.map(capital), ...refused.flatMap(({ keyMessage }) => keyMessage ?? [])];
  const error = errors.length === 0 ? null : errors.join('\n');
  const allWarnings = [
    ...read.warnings.map((warning) => ({ message: capital(warning) })),
    ...warnings.map(({ keyMessage, secret }) => ({ message: keyMessage, secret })),
  ];
  const change = (next: string): void => {
    const { job: typedJob, problems, localTimeKeys } = readEditedYaml(next, base, placement.region);
    const job = withZonedTimes(typedJob, localTimeKeys, (timing) => jobZone(timing, clusterZone));
    setBroken(problems.length > 0 ? next : null);
    if (problems.length > 0) return;
    setTyped({ text: next, draft: job });
    replace(job);
  };
  const handOver = (): void => {
    pastedCrontab.text = text;
    // The text isn't lost, so only changes of an existing job need the question.
    if (base === null) allowLeaving();
  };
  const notes = scriptNotes(read.job, 'file').map(
    (note): LineMark => ({ type: 'note', line: yamlLineOfNote(note, read.job, text), text: capital(note.text) }),
  );
  const wrong = [...errorLines(read.problems), ...refused.flatMap(({ path }) => keyLine(text, path ?? ''))];
  const changed = changedLines(text, base, placement).filter(({ line }) => wrong.every((mark) => mark.line !== line));
  const marks = [...changed, ...wrong, ...notes];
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
          {error === null ? 'The same keys as in a job file' : countText(errors.length, 'error')}
        </CodeEditor>
        {error !== null && (
          <p className="error lines" role="alert">
            <Icon name="failed" />
            <span>{error}</span>
          </p>
        )}
        {read.problems.includes(crontabProblem) && (
          <p>
            <Link className="button" href="/import" onClick={handOver}>
              Import this crontab
            </Link>
          </p>
        )}
        <WarningList list={[...new Map(allWarnings.map((one) => [one.message, one])).values()]} />
        <NoteList texts={hasComments(text) ? [...read.notes, commentsNote] : read.notes} />
      </div>
    </Line>
  );
}

const commentsNote = "Comments aren't saved. To keep a remark, write it in metadata.description";

function changedLines(text: string, base: Draft | null, placement: Placement): readonly LineMark[] {
  if (base === null) return [];
  const saved = new Set(writeYaml(base, placement).split('\n'));
  return text.split('\n').flatMap((line, at) => (saved.has(line) ? [] : { type: 'changed', line: at + 1 }));
}

const errorLines = (problems: readonly string[]): readonly LineMark[] =>
  problems.flatMap((problem) => {
    const line = /^Line (\d+):/.exec(problem)?.[1];
    return line === undefined ? [] : { type: 'error', line: Number(line) };
  });

/** Marks the innermost key of a path that begins a line. Outer keys may be missing, as `executor_config` usually is. */
function keyLine(text: string, path: string): readonly LineMark[] {
  const lines = text.split('\n');
  const at = path.split('.').reduce((outer, key) => {
    const found = lines.findIndex((line, index) => index > outer && line.trimStart().startsWith(`${key}:`));
    return Math.max(outer, found);
  }, -1);
  return at === -1 ? [] : [{ type: 'error', line: at + 1 }];
}
