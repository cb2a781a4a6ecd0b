import { Dialog, DialogDismiss } from '@ariakit/react';
import { type FormEvent, type ReactNode, useState } from 'react';
import { DialogTitle, Problem, Select } from '../../components/dialog-parts.tsx';
import { useAttempt } from '../../components/use-attempt.ts';
import { NewSecret } from '../secrets/new-secret.tsx';

export interface SettingField {
  readonly name: string;
  readonly label: string;
  /** Type of the input field. Defaults to `text`. */
  readonly type?: 'text' | 'number' | 'password' | 'date';
  /** If set, the user has to choose one of these values. Maps values to labels. */
  readonly options?: Readonly<Record<string, string>>;
  /** Replaces the input field. The control must have the name of the field, and the ID `setting-NAME`. */
  readonly control?: ReactNode;
  readonly value?: string;
  readonly isOptional?: boolean;
  readonly isFixed?: boolean;
  /** If set, the field is a checkbox. It only has a value if it is checked. */
  readonly isChecked?: boolean;
  readonly hint?: string;
}

export type Values = Readonly<Record<string, string>>;

/** What the dialog displays in place of the form: a text, or a secret that can't be displayed again. */
type Result = string | { readonly secret: string };

interface Props {
  readonly title: string;
  /** A paragraph above the fields. */
  readonly about?: string;
  readonly label: string;
  readonly fields: readonly SettingField[];
  /** Saves the input. Returns what the dialog displays afterwards, or null to close it. */
  readonly submit: (values: Values) => Promise<Result | null>;
  readonly onClose: () => void;
}

/** A dialog with a few input fields. If the server rejects the input, it isn't lost. */
export function FormDialog({ title, about, label, fields, submit, onClose }: Props) {
  const { attempt, error, isBusy } = useAttempt();
  const [result, setResult] = useState<Result | null>(null);
  const send = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const values = Object.fromEntries(
      [...new FormData(event.currentTarget)].map(([name, value]) => [name, String(value)]),
    );
    attempt(() => submit(values).then((shown) => (shown === null ? onClose() : setResult(shown))));
  };
  // A secret that can't be displayed again must not disappear by accident.
  const isClosable = result === null || typeof result === 'string';
  return (
    <Dialog
      className="dialog wide"
      open
      onClose={onClose}
      hideOnEscape={isClosable}
      hideOnInteractOutside={isClosable}
      backdrop={<div className="backdrop" />}
    >
      <DialogTitle>{title}</DialogTitle>
      {result === null ? (
        <form className="acknowledge-form" onSubmit={send}>
          {about !== undefined && <p>{about}</p>}
          {fields.map((field) => (
            <Field key={field.name} field={field} />
          ))}
          <Problem error={error} />
          <div className="dialog-buttons">
            <DialogDismiss className="button plain">Cancel</DialogDismiss>
            <button className="button main" type="submit" disabled={isBusy}>
              {label}
            </button>
          </div>
        </form>
      ) : (
        <>
          {typeof result === 'string' ? (
            <p className="lines" role="status">
              {result}
            </p>
          ) : (
            <NewSecret secret={result.secret} />
          )}
          <div className="dialog-buttons">
            <DialogDismiss className="button">Close</DialogDismiss>
          </div>
        </>
      )}
    </Dialog>
  );
}

function Field({ field }: { readonly field: SettingField }) {
  const { name, label, control, hint, isChecked } = field;
  if (isChecked !== undefined)
    return (
      <label className="flag">
        <input className="pick" type="checkbox" name={name} defaultChecked={isChecked} />
        <span>{label}</span>
      </label>
    );
  return (
    <div className="field">
      <label htmlFor={`setting-${name}`}>{label}</label>
      {control ?? <Control field={field} />}
      {hint !== undefined && <span className="quiet">{hint}</span>}
    </div>
  );
}

function Control({
  field: { name, type = 'text', options, value, isOptional = false, isFixed = false },
}: {
  readonly field: SettingField;
}) {
  const id = `setting-${name}`;
  const [selected, setSelected] = useState(value);
  if (options !== undefined) {
    return (
      <Select id={id} name={name} value={selected} onChange={setSelected}>
        {Object.entries(options).map(([key, words]) => (
          <option key={key} value={key}>
            {words}
          </option>
        ))}
      </Select>
    );
  }
  const shared = { id, className: 'input', name, defaultValue: value, required: !isOptional, readOnly: isFixed };
  return <input {...shared} type={type} autoComplete={type === 'password' ? 'new-password' : 'off'} />;
}
