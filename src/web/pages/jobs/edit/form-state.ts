import type { Draft } from './draft.ts';

export interface FormState {
  readonly draft: Draft;
  readonly set: (path: string, value: unknown) => void;
  /** Called when a field loses the focus. After that, errors in this field are displayed. */
  readonly leave: (path: string) => void;
  readonly errorAt: (path: string) => string | null;
}
