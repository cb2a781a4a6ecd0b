import { Icon } from '../../../components/icon.tsx';
import { capital } from '../../../format/formats.ts';
import { CodeEditor } from './code/code-editor.tsx';
import type { LineMark } from './code/marks.ts';
import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { commandField, shellField } from './fields.ts';
import { lineOfNote } from './note-lines.ts';
import { FieldError } from './parts.tsx';
import { describeScript } from './script.ts';
import type { JobForm } from './use-form.ts';
import { WarningList } from './warnings.tsx';

/** The editor for the command or script of a job. Its last line says what runs the script, and how it treats errors. */
export function ScriptField({ form }: { readonly form: JobForm }) {
  const { path, label } = commandField;
  const { draft, notes = [], warnings } = form;
  const { program, language, words, isRisky } = describeScript(draft);
  const marks = notes
    .filter(({ field }) => field === path)
    .map((note): LineMark => ({ type: 'note', line: lineOfNote(note, draft, 'form'), text: capital(note.text) }));
  const error = form.errorAt(path);
  return (
    <div className="field whole script">
      {draft.executor !== 'shell' && <span className="label">{label}</span>}
      <CodeEditor
        label={label}
        path={path}
        language={language}
        value={textAt(draft, path)}
        onChange={(script) => form.setScript(script, form.shell)}
        onBlur={() => form.leave(path)}
        marks={marks}
        error={error}
      >
        {program !== '' && <b>{program}</b>}
        <span className={isRisky ? 'state late wraps' : undefined}>
          {isRisky && <Icon name="warning" />}
          {words}
        </span>
      </CodeEditor>
      <FieldError>{error}</FieldError>
      <WarningList list={warnings.filter((warning) => warning.path === path)} />
    </div>
  );
}

/** Shows the shell that the user has chosen, and not the one that follows from the command. */
export function ShellField({ form }: { readonly form: JobForm }) {
  const set = (_: string, shell: unknown): void => form.setScript(textAt(form.draft, commandField.path), String(shell));
  return <FieldView field={shellField} form={{ ...form, set, draft: { executor_config: { shell: form.shell } } }} />;
}
