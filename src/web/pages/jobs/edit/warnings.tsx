import { useQueryClient } from '@tanstack/react-query';
import { ActionButton } from '../../../components/action-button.tsx';
import { Icon } from '../../../components/icon.tsx';
import { createQuestion } from '../../../components/question.ts';
import { SecretDialog } from '../../secrets/secrets.tsx';
import type { FormState, Warning } from './form-state.ts';

const missingSecret = createQuestion<string>();

export const WarningList = ({ list }: { readonly list: readonly Warning[] }) =>
  list.map(({ message, secret }) => (
    <div key={message} className="warning late" tabIndex={-1}>
      <Icon name="warning" />
      <span>{message}</span>
      {secret !== undefined && (
        <ActionButton className="button low" onClick={() => missingSecret.ask(secret)}>
          Create secret<span className="only-reader"> {secret}</span>
        </ActionButton>
      )}
    </div>
  ));

export const FieldWarnings = ({ form, path }: { readonly form: FormState; readonly path: string }) => (
  <WarningList list={(form.warnings ?? []).filter((warning) => warning.path === path)} />
);

/** Must be rendered outside of the job form, which would otherwise be submitted together with the dialog. */
export function MissingSecretDialog() {
  const name = missingSecret.useQuestion();
  const client = useQueryClient();
  const checkAgain = (): void => void client.invalidateQueries({ queryKey: ['check'] });
  return (
    name !== null && <SecretDialog name={name} isNew onSaved={checkAgain} onClose={() => missingSecret.ask(null)} />
  );
}
