import type { Remark } from '../../../../state/jobs/definition/remarks.ts';
import type { Draft } from './draft.ts';

/** A setting that is valid, but may not do what the user wants. */
export interface Warning {
  /** Path of the field at which it is shown. */
  readonly path: string;
  readonly message: string;
  /** The message for the YAML view, which has keys instead of labels. */
  readonly keyMessage: string;
  /** The name of a secret that doesn't exist. */
  readonly secret?: string | undefined;
}

/** The query parameters with which a job is checked and saved. */
export interface SavingQuery {
  readonly secrets_from?: string;
}

export interface FormState {
  readonly draft: Draft;
  readonly set: (path: string, value: unknown) => void;
  /** Called when a field loses the focus. After that, errors in this field are displayed. */
  readonly leave: (path: string) => void;
  readonly errorAt: (path: string) => string | null;
  readonly warnings?: readonly Warning[];
  readonly notes?: readonly Pick<Remark, 'field' | 'text'>[];
}
