import { visible } from '../../encoding/visible-text.ts';
import type { Remark } from '../../state/jobs/definition/remarks.ts';

export const remarkLines = (all: readonly Remark[]): string =>
  all.map(({ isNote, text }) => `${isNote ? 'Note' : 'Warning'}: ${visible(text)}\n`).join('');
