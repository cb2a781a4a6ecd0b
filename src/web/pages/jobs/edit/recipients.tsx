import { withoutUrlPath } from '../../../../state/notifications/channels.ts';
import { DEFAULT, NOBODY } from '../../../../state/notifications/job-recipients.ts';
import { DocLink } from '../../../components/doc-link.tsx';
import { useDefaultRecipients } from '../../notifications/channels.ts';
import { RecipientPicker } from '../../notifications/recipient-picker.tsx';
import { recipientWords } from '../../notifications/recipient-words.ts';
import { eventsOf, textAt, valueAt, withValue } from './draft.ts';
import { FieldView } from './field.tsx';
import { eventsField, recipientsField } from './fields.ts';
import type { FormState } from './form-state.ts';
import { FieldError } from './parts.tsx';
import { FieldWarnings } from './warnings.tsx';

/** The recipients of alerts. A job without recipients shows the default ones, so that a new one is added to them. */
export function Recipients({ form }: { readonly form: FormState }) {
  const loaded = useDefaultRecipients();
  const defaults = loaded ?? [];
  const { path } = recipientsField;
  const value = valueAt(form.draft, path);
  const stored = Array.isArray(value) ? value.map(String) : [];
  const email = textAt(form.draft, 'owner_email');
  const inherits = defaults.length > 0 && stored.length === 0 && email === '';
  const change = (next: readonly string[]): void => {
    const isOptingOut = next.length === 0 ? inherits || stored.includes(DEFAULT) : next.at(-1) === NOBODY;
    form.set(path, isOptingOut ? [NOBODY] : next.filter((to) => to !== NOBODY));
    form.leave(path);
  };
  const inherited = defaults.map(withoutUrlPath).map(recipientWords).join(', ');
  const extras = [
    { to: DEFAULT, name: recipientWords(DEFAULT), detail: inherited },
    { to: NOBODY, name: recipientWords(NOBODY), detail: 'No alerts' },
  ];
  const chosen = inherits ? [DEFAULT] : stored;
  const error = form.errorAt(path);
  return (
    <div className="field wide">
      <span className="label">Recipients</span>
      <RecipientPicker
        label="Recipients"
        path={path}
        chosen={chosen}
        onChange={change}
        extras={defaults.length > 0 ? extras : []}
        isInvalid={error !== null}
      />
      <FieldError>{error}</FieldError>
      <p className="note quiet">
        {loaded !== undefined && chosen.includes(DEFAULT) && `Default: ${inherited || 'nobody'}. `}
        {loaded !== undefined && chosen.length === 0 && `Alerts go to ${email || 'nobody'}. `}
        <DocLink page="guide/alerts">Set up chats and email</DocLink>
      </p>
      <FieldWarnings form={form} path={path} />
    </div>
  );
}

/** Shows the events that apply even if the job lists none, so that checking another one doesn't turn them off. */
export function AlertEvents({ form }: { readonly form: FormState }) {
  const draft = withValue(form.draft, eventsField.path, eventsOf(form.draft));
  return <FieldView field={eventsField} form={{ ...form, draft }} />;
}
