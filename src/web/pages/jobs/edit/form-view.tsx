import { AboutFields } from './about-fields.tsx';
import { ActionFields } from './action-fields.tsx';
import { type Change, isHeartbeat, isMap, valueAt, withValue } from './draft.ts';
import { FieldView } from './field.tsx';
import {
  descriptionField,
  eventsField,
  type Field,
  hoursField,
  isShown,
  metadataField,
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
import { HoursField } from './hours-field.tsx';
import { OwnerName, PoolName } from './job-names.tsx';
import { Line } from './parts.tsx';
import { ProcessorFields } from './processor-fields.tsx';
import { AlertEvents, Recipients } from './recipients.tsx';
import { RunOnFields } from './run-on-fields.tsx';
import { ScheduleFields } from './schedule-fields.tsx';
import { ShellField } from './script-field.tsx';
import { SecretName, Variables } from './secret-fields.tsx';
import type { JobForm } from './use-form.ts';
import { WindowField } from './window-field.tsx';

interface Props {
  readonly form: JobForm;
  readonly isNew: boolean;
  readonly changed: readonly Change[];
}

/** Asks what should happen, when, where, and who is notified. All other settings are in folds. */
export function FormView({ form, isNew, changed }: Props) {
  // Settings that the first fields already show don't open a section.
  const placed = withValue(form.draft, 'placement', form.draft.placement === 'parent' ? '' : form.draft.placement);
  const undescribed = withValue(placed, descriptionField.path, undefined);
  const chosen = withValue(undescribed, shellField.path, form.shell);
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
  const variables = sections.find(({ question }) => question === 'variables');
  return (
    <div className="form stack">
      <AboutFields form={form} isNew={isNew} />
      <ActionFields form={form}>
        <div className="fields">{fieldsOf('what')}</div>
        {variables !== undefined && <Variables form={form} hasSecrets={variables.fields.includes(secretsField)} />}
      </ActionFields>
      <ScheduleFields form={form}>{fieldsOf('when')}</ScheduleFields>
      {!isWatched && <RunOnFields form={form} />}
      <Line label="Who gets alerts?">
        <div className="fields">{fieldsOf('who')}</div>
      </Line>
      <section className="card flush folds">
        <div className="section-head">
          <h2>More settings</h2>
        </div>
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
      </section>
    </div>
  );
}

/** The description is part of the metadata, but has a separate field. */
function OtherMetadata({ form }: { readonly form: JobForm }) {
  const description = valueAt(form.draft, descriptionField.path);
  const draft = withValue(form.draft, descriptionField.path, undefined);
  const set = (path: string, others: unknown): void =>
    form.set(path, { ...(description === undefined ? {} : { description }), ...(isMap(others) ? others : {}) });
  return <FieldView field={metadataField} form={{ ...form, draft, set }} />;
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
  if (field === hoursField) return <HoursField form={form} />;
  if (field === windowField) return <WindowField form={form} />;
  if (field === shellField) return <ShellField form={form} />;
  if (field === eventsField) return <AlertEvents form={form} />;
  if (field === metadataField) return <OtherMetadata form={form} />;
  if (field.kind === 'secret') return <SecretName field={field} form={form} />;
  return <FieldView field={field} form={form} />;
}
