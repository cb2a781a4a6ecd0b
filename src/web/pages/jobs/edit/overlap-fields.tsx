import { useId } from 'react';
import { Select } from '../../../components/dialog-parts.tsx';
import { textAt } from './draft.ts';
import { FieldView } from './field.tsx';
import { isShown, overlapField, queueLimitField } from './fields.ts';
import type { FormState } from './form-state.ts';
import { FieldError, Row } from './parts.tsx';
import { FieldWarnings } from './warnings.tsx';

/** What happens if the job is due while its previous run is active. */
export function OverlapFields({ form }: { readonly form: FormState }) {
  const id = useId();
  const { path, options = [] } = overlapField;
  const limitId = `${id}-limit`;
  return (
    <div className="field part">
      <Row label="Overlap" field={id}>
        <Select
          id={id}
          data-path={path}
          aria-describedby={`${id}-case`}
          value={textAt(form.draft, path)}
          options={options}
          onChange={(rule) => form.set(path, rule)}
          onBlur={() => form.leave(path)}
        />
        <span className="quiet" id={`${id}-case`}>
          if the previous run is active
        </span>
      </Row>
      <FieldError>{form.errorAt(path)}</FieldError>
      <FieldWarnings form={form} path={path} />
      {isShown(queueLimitField, form.draft) && (
        <Row label={queueLimitField.label} field={limitId}>
          <FieldView id={limitId} field={queueLimitField} form={form} />
        </Row>
      )}
    </div>
  );
}
