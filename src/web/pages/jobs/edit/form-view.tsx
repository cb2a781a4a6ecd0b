import { useId } from 'react';
import { ActionFields } from './action-fields.tsx';
import { type Change, isHeartbeat, textAt, valueAt, withValue } from './draft.ts';
import { FieldView } from './field.tsx';
import {
  type Field,
  isShown,
  ownerField,
  poolField,
  recipientsField,
  type Section,
  secretsField,
  sectionsFor,
  shellField,
  storedPathsOf,
  valuesIn,
  windowField,
} from './fields.ts';
import { Folded } from './folded.tsx';
import { OwnerName, PoolName } from './job-names.tsx';
import { Line } from './parts.tsx';
import { ProcessorFields } from './processor-fields.tsx';
import { Recipients } from './recipients.tsx';
import { RunOnFields } from './run-on-fields.tsx';
import { ScheduleFields } from './schedule-fields.tsx';
import { ShellField } from './script-field.tsx';
import { SecretName, SecretVariables } from './secret-fields.tsx';
import type { JobForm } from './use-form.ts';
import { WindowField } from './window-field.tsx';

interface Props {
  readonly form: JobForm;
  readonly isNew: boolean;
  readonly changed: readonly Change[];
}

const nameField: Field = { path: 'name', label: 'Name', width: 'full', hint: 'Lower-case letters, digits, - and _' };

/** A name such as "Nightly Backup" becomes the display name when the user leaves the field, and the job gets `nightly-backup`. */
const withDerivedName = (form: JobForm): JobForm => ({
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

/** Asks what should happen, when, where, and who is notified. All other settings are under one heading. */
export function FormView({ form, isNew, changed }: Props) {
  const nameId = useId();
  // Settings that the first fields already show don't open a section.
  const placed = withValue(form.draft, 'placement', form.draft.placement === 'parent' ? '' : form.draft.placement);
  const chosen = withValue(placed, shellField.path, form.shell);
  const isWatched = isHeartbeat(form.draft);
  const sections = sectionsFor(form.draft);
  const fieldsOf = (question: Section['question']) =>
    sections
      .filter((one) => one.question === question)
      .map((one) => <Fields key={one.title} section={one} form={form} />);
  const more = sections.filter(
    ({ question }) => question === undefined || (question === 'when' && form.kind !== 'webhook'),
  );
  const stateOf = (paths: readonly string[]) => ({
    isChanged: !isNew && changed.some(({ path }) => paths.some((one) => path === one || path.startsWith(`${one}.`))),
    hasValue: paths.some((path) => valueAt(chosen, path) !== undefined),
    mistakes: paths.filter((path) => form.errorAt(path) !== null).length,
    warnings: form.warnings.filter(({ path }) => paths.includes(path)).length,
  });
  const wordsOf = (section: Section): string =>
    [valuesIn(section, chosen), ...(section.hasProcessors ? Object.keys(valueAt(form.draft, 'processors') ?? {}) : [])]
      .filter((words) => words !== '')
      .join(', ');
  const summary = more.map(wordsOf).filter((words) => words !== '');
  return (
    <div className="form">
      {isNew && (
        <Line label="Name" field={nameId}>
          <FieldView id={nameId} field={nameField} form={withDerivedName(form)} isFirst />
        </Line>
      )}
      <ActionFields form={form}>{fieldsOf('what')}</ActionFields>
      <ScheduleFields form={form}>{fieldsOf('when')}</ScheduleFields>
      {!isWatched && <RunOnFields form={form} />}
      <Line label="Who gets alerts?">
        <div className="fields">{fieldsOf('who')}</div>
      </Line>
      <div className="folds">
        <Folded
          title="More settings"
          words={
            summary.join('. ') ||
            (isWatched ? 'Further alerts, dates, labels' : 'Further alerts, secrets, parameters, limits')
          }
          {...stateOf(more.flatMap(pathsOf))}
        >
          {more.map((section) => (
            <Folded
              key={section.title}
              title={section.title}
              words={wordsOf(section) || section.none}
              {...stateOf(pathsOf(section))}
            >
              <div className="fields">
                <Fields section={section} form={form} />
                {section.hasProcessors && <ProcessorFields form={form} />}
              </div>
            </Folded>
          ))}
        </Folded>
      </div>
    </div>
  );
}

const pathsOf = ({ fields, hasProcessors }: Section): readonly string[] => [
  ...fields.flatMap(storedPathsOf),
  ...(hasProcessors ? ['processors'] : []),
];

const Fields = ({ section, form }: { readonly section: Section; readonly form: JobForm }) =>
  section.fields
    .filter((field) => isShown(field, form.draft))
    .map((field) => <PickedField key={field.path} field={field} form={form} />);

/** Shows a field. Some fields have a list of suggestions. */
function PickedField({ field, form }: { readonly field: Field; readonly form: JobForm }) {
  if (field === poolField) return <PoolName form={form} />;
  if (field === ownerField) return <OwnerName form={form} />;
  if (field === recipientsField) return <Recipients form={form} />;
  if (field === windowField) return <WindowField form={form} />;
  if (field === shellField) return <ShellField form={form} />;
  if (field === secretsField) return <SecretVariables form={form} />;
  if (field.kind === 'secret') return <SecretName field={field} form={form} />;
  return <FieldView field={field} form={form} />;
}
