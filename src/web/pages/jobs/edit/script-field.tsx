import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { commandField, shellField } from './fields.ts';
import { interpreterWords, withoutSecondStart } from './script.ts';
import type { JobForm } from './use-form.ts';

/** The box for the command or script of a job. Below it stands the program that will run it. */
export function ScriptField({ form }: { readonly form: JobForm }) {
  const set = (_: string, script: unknown): void => form.setScript(withoutSecondStart(String(script)), form.shell);
  const isEmpty = textAt(form.draft, commandField.path) === '';
  return (
    <FieldView field={commandField} form={{ ...form, set }}>
      {!isEmpty && <p className="one-line">{interpreterWords(form.draft)}</p>}
    </FieldView>
  );
}

/** Shows the shell that the user has chosen, and not the one that follows from the command. */
export function ShellField({ form }: { readonly form: JobForm }) {
  const set = (_: string, shell: unknown): void => form.setScript(textAt(form.draft, commandField.path), String(shell));
  return <FieldView field={shellField} form={{ ...form, set, draft: { executor_config: { shell: form.shell } } }} />;
}
