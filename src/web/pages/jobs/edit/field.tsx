import { type ReactNode, type RefCallback, useId, useState } from 'react';
import { readValue } from '../../../../state/jobs/spelling/edit-job.ts';
import { formatInZone, fromLocal } from '../../../../state/schedules/local-time.ts';
import { useClusterZone } from '../../../api/cluster-zone.ts';
import { Select, Suggestions } from '../../../components/dialog-parts.tsx';
import { Icon } from '../../../components/icon.tsx';
import { capital } from '../../../format/formats.ts';
import { jobZone } from '../../../format/zone.ts';
import { readLines, readPairs, textAt, valueAt, writeLines, writePairs } from './draft.ts';
import type { Field } from './fields.ts';
import type { FormState } from './form-state.ts';
import { ParamFields } from './param-fields.tsx';
import { focusNow } from './parts.tsx';
import { Rows } from './rows.tsx';
import { FieldWarnings } from './warnings.tsx';

interface Props {
  readonly field: Field;
  readonly form: FormState;
  /** ID of the field, if its label is displayed elsewhere. */
  readonly id?: string;
  /** Replaces the visible label of a field that consists of rows. */
  readonly title?: string;
  /** Whether the field has the focus when the form is opened. */
  readonly isFirst?: boolean;
  /** Suggestions for completion. Other values are allowed, too. */
  readonly suggestions?: readonly string[];
  /**
   * Shown below the field instead of its hint. If there is an error, it is displayed in the same place, so that the
   * layout doesn't change.
   */
  readonly children?: ReactNode;
}

/** A form field with its label and error message. */
export function FieldView({ field, form, id: labelledId, title, suggestions, isFirst = false, children }: Props) {
  const ownId = useId();
  const id = labelledId ?? ownId;
  const { path, label, example, hint = example && `For example ${example}`, width, kind = 'text' } = field;
  const error = form.errorAt(path);
  const className = ['field', width === 'full' ? 'whole' : width].filter(Boolean).join(' ');
  if (kind === 'flag') return <Flag field={field} form={form} className={className} />;
  if (kind === 'choices') return <Choices field={field} form={form} className={className} />;
  const isRows = kind === 'environment' || kind === 'headers' || kind === 'params';
  return (
    <div className={className}>
      {isRows && <span className="label">{title ?? label}</span>}
      {!isRows && labelledId === undefined && <label htmlFor={id}>{label}</label>}
      <Control
        field={field}
        form={form}
        attributes={{
          id,
          'aria-invalid': error !== null || undefined,
          'aria-describedby': error === null ? undefined : `${id}-error`,
          'data-path': path,
          onBlur: () => form.leave(path),
          ...(isFirst ? { ref: focusNow } : {}),
          ...(suggestions === undefined ? {} : { list: `${id}-list` }),
        }}
      />
      {suggestions !== undefined && <Suggestions id={`${id}-list`} values={suggestions} />}
      {error === null ? (
        <div className="note quiet">{children ?? hint}</div>
      ) : (
        <p className="note error" id={`${id}-error`} title={error}>
          <Icon name="failed" />
          <span className="one-line">{error}</span>
        </p>
      )}
      <FieldWarnings form={form} path={path} />
    </div>
  );
}

interface ControlProps {
  readonly field: Field;
  readonly form: FormState;
  readonly attributes: {
    readonly id: string;
    readonly 'aria-invalid': true | undefined;
    readonly 'aria-describedby': string | undefined;
    readonly 'data-path': string;
    readonly onBlur: () => void;
    readonly list?: string;
    readonly ref?: RefCallback<HTMLElement>;
  };
}

function Control({ field, form, attributes }: ControlProps) {
  const { path, kind = 'text', empty, options = [] } = field;
  const value = textAt(form.draft, path);
  const set = (text: string): void => form.set(path, text);
  switch (kind) {
    case 'choice': {
      const isKnown = options.some(([option]) => option === value);
      return (
        <Select
          value={value}
          options={isKnown ? options : [...options, [value, value]]}
          onChange={set}
          {...attributes}
        />
      );
    }
    case 'area':
      return (
        <textarea
          className="input code growing"
          rows={Math.max(3, value.split('\n').length)}
          autoCapitalize="off"
          spellCheck={false}
          value={value}
          onChange={({ target }) => set(target.value)}
          {...attributes}
        />
      );
    case 'pairs':
      return <Written field={field} form={form} attributes={attributes} read={readPairs} write={writePairs} />;
    case 'number':
    case 'duration': {
      const read = (text: string): unknown => text.trim() && readValue(textAt(form.draft, 'executor'), path, text);
      const keyboard = kind === 'number' ? ({ inputMode: 'numeric' } as const) : {};
      const all = { ...attributes, ...keyboard };
      return <Written field={field} form={form} attributes={all} read={read} write={String} isCode={false} />;
    }
    case 'environment':
    case 'headers':
      return (
        <Rows field={field} kind={kind} form={form}>
          <input
            className="input code"
            aria-label={field.label}
            value={value}
            onChange={({ target }) => set(target.value)}
            {...attributes}
          />
        </Rows>
      );
    case 'params':
      return <ParamFields path={path} form={form} />;
    case 'lines':
      return <Written field={field} form={form} attributes={attributes} read={readLines} write={writeLines} rows={2} />;
    case 'time':
      return <TimeInput field={field} form={form} attributes={attributes} />;
    default:
      return (
        <input
          className={kind === 'code' || kind === 'secret' ? 'input code' : 'input'}
          placeholder={empty}
          spellCheck={false}
          autoComplete="off"
          value={value}
          onChange={({ target }) => set(target.value)}
          {...attributes}
        />
      );
  }
}

/** Shows and reads a time in the zone of the job. */
function TimeInput({ field: { path }, form, attributes }: ControlProps) {
  const { draft } = form;
  const zone = jobZone({ schedule: textAt(draft, 'schedule'), timezone: textAt(draft, 'timezone') }, useClusterZone());
  const atMs = Date.parse(textAt(draft, path));
  const read = (local: string): string => new Date(fromLocal(zone, Date.parse(`${local}Z`))).toISOString();
  return (
    <input
      className="input"
      type="datetime-local"
      title={zone.name}
      max="9999-12-30T23:59"
      value={Number.isNaN(atMs) ? '' : formatInZone(zone, atMs).slice(0, 'YYYY-MM-DDThh:mm'.length)}
      onChange={({ target }) => form.set(path, target.value === '' ? '' : read(target.value))}
      {...attributes}
    />
  );
}

interface WrittenProps extends Pick<ControlProps, 'field' | 'form'> {
  readonly attributes: Partial<ControlProps['attributes']> & { readonly 'aria-label'?: string };
  readonly read: (text: string) => unknown;
  readonly write: (value: unknown) => string;
  /** Number of lines of a text area. Undefined for a field with a single line. */
  readonly rows?: number;
  readonly isCode?: boolean;
}

/** A text field whose text is converted, for example to a map. The typed text is only replaced if the job's value was changed elsewhere. */
export function Written({ field: { path, empty }, form, attributes, read, write, rows, isCode = true }: WrittenProps) {
  const written = write(valueAt(form.draft, path) ?? '');
  const [text, setText] = useState(written);
  const common = {
    className: isCode ? 'input code' : 'input',
    placeholder: empty,
    spellCheck: false,
    value: write(read(text)) === written ? text : written,
    onChange: ({ target }: { readonly target: { readonly value: string } }) => {
      setText(target.value);
      form.set(path, read(target.value));
    },
    ...attributes,
  };
  return rows === undefined ? (
    <input autoComplete="off" {...common} />
  ) : (
    <textarea rows={Math.max(rows, Math.min(8, common.value.split('\n').length))} {...common} />
  );
}

/** A checkbox for each option. */
function Choices({ field, form, className }: Omit<Props, 'children'> & { readonly className: string }) {
  const { path, label, hint, options = [] } = field;
  const value = valueAt(form.draft, path);
  const selected: readonly unknown[] = Array.isArray(value) ? value : [];
  return (
    <fieldset className={`${className} checks`}>
      <legend>{label}</legend>
      {options.map(([option, words]) => {
        const isOn = selected.includes(option);
        return (
          <label key={option} className="flag">
            <input
              className="pick"
              type="checkbox"
              checked={isOn}
              onChange={() => form.set(path, isOn ? selected.filter((one) => one !== option) : [...selected, option])}
            />
            <span>{capital(words)}</span>
          </label>
        );
      })}
      {hint !== undefined && <p className="quiet">{hint}</p>}
    </fieldset>
  );
}

function Flag({ field, form, className }: Omit<Props, 'children'> & { readonly className: string }) {
  const { path, label, hint } = field;
  const isText = path.startsWith('executor_config.');
  const value = valueAt(form.draft, path);
  return (
    <label className={`${className} flag`}>
      <input
        className="pick"
        type="checkbox"
        checked={value === true || value === 'true'}
        onChange={({ target }) => form.set(path, target.checked ? (isText ? 'true' : true) : undefined)}
      />
      <span>
        {label} {hint !== undefined && <span className="quiet">{hint}</span>}
      </span>
    </label>
  );
}
