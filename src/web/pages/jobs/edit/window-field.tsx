import { useCatchupWindow } from '../../../api/catchup-window.ts';
import { FieldView } from './field.tsx';
import { windowField } from './fields.ts';
import type { FormState } from './form-state.ts';

/** Only a job without `catchup` gets the cluster's window if this field is empty. For others, the API assumes a minute. */
export function WindowField({ form }: { readonly form: FormState }) {
  const ofCluster = useCatchupWindow();
  const empty = form.draft.catchup === undefined ? 'default' : '60s';
  const hint = ofCluster === null ? '' : `"default" is ${ofCluster}`;
  return <FieldView field={{ ...windowField, empty, hint }} form={form} />;
}
