import { useQueryClient } from '@tanstack/react-query';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon } from '../../../components/icon.tsx';
import { createQuestion } from '../../../components/question.ts';
import { capital } from '../../../format/formats.ts';
import { SecretDialog } from '../../secrets/secrets.tsx';
import type { FormState, Warning } from './form-state.ts';

const missingSecret = createQuestion<string>();

export const WarningList = ({ list }: { readonly list: readonly Pick<Warning, 'message' | 'secret'>[] }) =>
  list.map(({ message, secret }) => (
    <div key={message} className="warning late" tabIndex={-1}>
      <Icon name="warning" />
      <span>{message}</span>
      {secret !== undefined && (
        <ActionButton route="PUT /v1/secrets/{secret}" className="button" onClick={() => missingSecret.ask(secret)}>
          Create secret<span className="only-reader"> {secret}</span>
        </ActionButton>
      )}
    </div>
  ));

/** Remarks about settings that may well be intended. They don't count as warnings. */
export const NoteList = ({ texts }: { readonly texts: readonly string[] }) =>
  texts.map((text) => (
    <p key={text} className="remark quiet">
      {capital(text)}
    </p>
  ));

export const FieldWarnings = ({ form, path }: { readonly form: FormState; readonly path: string }) => (
  <>
    <WarningList list={(form.warnings ?? []).filter((warning) => warning.path === path)} />
    <NoteList texts={(form.notes ?? []).filter(({ field }) => field === path).map(({ text }) => text)} />
  </>
);

/** Must be rendered outside of the job form, which would otherwise be submitted together with the dialog. */
export function MissingSecretDialog() {
  const name = missingSecret.useQuestion();
  const client = useQueryClient();
  const checkAgain = (): void => void client.invalidateQueries();
  return name !== null && <SecretDialog name={name} onSaved={checkAgain} onClose={() => missingSecret.ask(null)} />;
}
