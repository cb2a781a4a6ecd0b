import { readInterval } from '../../../format/schedule-text.ts';
import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { hoursField } from './fields.ts';
import { Zone } from './repeat-fields.tsx';
import type { JobForm } from './use-form.ts';

/** The hours need a time zone, even if the job has no schedule that asks for one. */
export function HoursField({ form }: { readonly form: JobForm }) {
  const { kind, draft } = form;
  const hasZoneField = kind === 'cron' || (kind === 'every' && Boolean(readInterval(textAt(draft, 'schedule'))?.from));
  return (
    <>
      <FieldView field={hoursField} form={form} />
      {!hasZoneField && textAt(draft, hoursField.path) !== '' && (
        <div className="field whole">
          <Zone form={form} />
        </div>
      )}
    </>
  );
}
