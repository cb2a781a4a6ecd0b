import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { descriptionField, type Field } from './fields.ts';
import type { FormState } from './form-state.ts';

const nameField: Field = { path: 'name', label: 'Name', empty: 'nightly-backup' };

/** A name such as "Nightly Backup" becomes the display name when the user leaves the field, and the job gets `nightly-backup`. */
const withDerivedName = (form: FormState): FormState => ({
  ...form,
  leave: (path) => {
    const typed = textAt(form.draft, path).trim();
    const derived = typed
      .toLowerCase()
      .replace(/[^\p{Ll}0-9_-]+/gu, ' ')
      .trim()
      .replaceAll(' ', '-');
    if (derived !== '') form.set(path, derived);
    if (derived !== '' && derived !== typed && textAt(form.draft, 'displayname') === '') form.set('displayname', typed);
    form.leave(path);
  },
});

/** The name and the description. Saving under another name would create a second job, so a stored name is fixed. */
export const AboutFields = ({ form, isNew }: { readonly form: FormState; readonly isNew: boolean }) => (
  <div className="card line">
    <div className="fields">
      {isNew ? (
        <FieldView field={nameField} form={withDerivedName(form)} isFirst />
      ) : (
        <label className="field" title="To rename the job, use the menu on its page">
          <span className="label">Name</span>
          <input className="input" value={textAt(form.draft, 'name')} readOnly />
        </label>
      )}
      <FieldView field={descriptionField} form={form} />
    </div>
  </div>
);
