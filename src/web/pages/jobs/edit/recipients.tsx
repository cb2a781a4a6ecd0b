import { withoutUrlPath } from '../../../../state/notifications/channels.ts';
import { DEFAULT, NOBODY } from '../../../../state/notifications/job-recipients.ts';
import { DocLink } from '../../../components/doc-link.tsx';
import { useChannels, useDefaultRecipients } from '../../notifications/channels.ts';
import { recipientWords } from '../../notifications/recipient-words.ts';
import { textAt, valueAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { recipientsField } from './fields.ts';
import type { FormState } from './form-state.ts';

/** The recipients of notifications. Channels are selected with a click, and other recipients are typed. */
export function Recipients({ form }: { readonly form: FormState }) {
  const channels = (useChannels().answer?.body ?? []).filter(
    ({ kind }) => kind === 'named_webhook' || kind === 'slack',
  );
  const defaults = useDefaultRecipients() ?? [];
  const { path } = recipientsField;
  const value = valueAt(form.draft, path);
  const chosen = Array.isArray(value) ? value.map(String) : [];
  const inherits = defaults.length > 0 && chosen.length === 0 && textAt(form.draft, 'owner_email') === '';
  const toggle = (to: string): void => {
    const others = (inherits ? [DEFAULT] : chosen).filter((one) => one !== to && one !== NOBODY && to !== NOBODY);
    form.set(path, chosen.includes(to) ? others : [...others, to]);
  };
  const mayOptOut = defaults.length > 0 || chosen.includes(NOBODY);
  const choices = [
    ...(defaults.length > 0 && !inherits ? [DEFAULT] : []),
    ...channels.map(({ to }) => to),
    ...(mayOptOut ? [NOBODY] : []),
  ];
  const inherited = defaults.map(withoutUrlPath).map(recipientWords).join(', ');
  const fallback = defaults.length === 0 ? 'nobody' : `the default recipients: ${inherited}`;
  const empty = textAt(form.draft, 'owner_email') === '' ? fallback : "the owner's email";
  return (
    <FieldView field={{ ...recipientsField, empty }} form={form}>
      <p>
        For example {recipientsField.example}. <DocLink page="guide/alerts">Set up chats and email</DocLink>
      </p>
      {choices.length > 0 && (
        <div className="channel-choices">
          {choices.map((to) => (
            <button
              key={to}
              className="chip"
              type="button"
              aria-pressed={chosen.includes(to)}
              onClick={() => toggle(to)}
            >
              {recipientWords(to)}
            </button>
          ))}
        </div>
      )}
    </FieldView>
  );
}
